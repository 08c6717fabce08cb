// A mock cluster of librdkafka, for faults that one real broker cannot have: leaders that move, nodes that go
// and come, answers that are late. It differs from real brokers: it keeps records in memory, does not recognise
// repeats, cannot make topics, and of a partition without a leader it says -1 without the error code
// LEADER_NOT_AVAILABLE. What depends on these is tested with real brokers.
// usage: kafka-mock <brokers> [topic:partitions ...]; prints its addresses, then reads commands, answers ok:
// down <id> | up <id> | rtt <id> <ms> | leader <topic> <partition> <id, or -1 for none> |
// refuse <api> <error> <times>: fails the next requests, given Kafka's API key and error code.
// It exits when its standard input closes.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <librdkafka/rdkafka.h>
#include <librdkafka/rdkafka_mock.h>

int main(int argc, char **argv) {
  char error[512], line[256], topic[128];
  int a, b, c;
  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  rd_kafka_conf_set(conf, "log_level", "0", error, sizeof error);
  rd_kafka_t *rk = rd_kafka_new(RD_KAFKA_PRODUCER, conf, error, sizeof error);
  if (rk == NULL) return fprintf(stderr, "%s\n", error), 1;
  rd_kafka_mock_cluster_t *cluster = rd_kafka_mock_cluster_new(rk, argc > 1 ? atoi(argv[1]) : 1);
  for (int k = 2; k < argc; k++) {
    char *colon = strchr(argv[k], ':');
    int partitions = 1;
    if (colon != NULL) {
      *colon = 0;
      partitions = atoi(colon + 1);
    }
    rd_kafka_mock_topic_create(cluster, argv[k], partitions, 1);
  }
  printf("%s\n", rd_kafka_mock_cluster_bootstraps(cluster));
  fflush(stdout);
  while (fgets(line, sizeof line, stdin) != NULL) {
    if (sscanf(line, "down %d", &a) == 1) rd_kafka_mock_broker_set_down(cluster, a);
    else if (sscanf(line, "up %d", &a) == 1) rd_kafka_mock_broker_set_up(cluster, a);
    else if (sscanf(line, "rtt %d %d", &a, &b) == 2) rd_kafka_mock_broker_set_rtt(cluster, a, b);
    else if (sscanf(line, "leader %127s %d %d", topic, &a, &b) == 3)
      rd_kafka_mock_partition_set_leader(cluster, topic, a, b);
    else if (sscanf(line, "refuse %d %d %d", &a, &b, &c) == 3)
      while (c-- > 0) rd_kafka_mock_push_request_errors(cluster, a, 1, (rd_kafka_resp_err_t)b);
    puts("ok");
    fflush(stdout);
  }
  rd_kafka_mock_cluster_destroy(cluster);
  rd_kafka_destroy(rk);
}
