// `streams URL`: uses JetStream and prints what it sees, for ../test_stream_clients.py.
// The end of the process frees everything.

#include <inttypes.h>
#include <nats/nats.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { kWaitMs = 30000 };

static void Must(natsStatus status) {
  if (status == NATS_OK) return;
  nats_PrintLastErrorStack(stderr);
  exit(1);
}

static void Publish(jsCtx *js, const char *body) {
  jsPubAck *ack = NULL;
  Must(js_Publish(&ack, js, "s.a", body, (int)strlen(body), &(jsPubOptions){.MsgId = body}, NULL));
  printf(" %" PRIu64, ack->Sequence);
}

static void FillStream(jsCtx *js) {
  jsStreamConfig config;
  jsStreamConfig_Init(&config);
  config.Name = "S";
  config.Subjects = (const char *[]){"s.>"};
  config.SubjectsLen = 1;
  Must(js_AddStream(NULL, js, &config, NULL, NULL));
  printf("published");
  Publish(js, "m1");
  Publish(js, "m2");
  Publish(js, "m3");
  printf("\nduplicate");
  Publish(js, "m2");
  printf("\n");
}

static void ReadStream(jsCtx *js) {
  natsSubscription *sub = NULL;
  Must(js_PullSubscribe(&sub, js, "s.a", "c", NULL, NULL, NULL));
  natsMsgList batch;
  Must(natsSubscription_Fetch(&batch, sub, 3, kWaitMs, NULL));
  printf("pulled");
  for (int i = 0; i < batch.Count; ++i) {
    printf(" %s", natsMsg_GetData(batch.Msgs[i]));
    Must(natsMsg_AckSync(batch.Msgs[i], NULL, NULL));
  }
  jsConsumerInfo *info = NULL;
  Must(js_GetConsumerInfo(&info, js, "S", "c", NULL, NULL));
  printf("\nfloor %" PRIu64 "\n", info->AckFloor.Stream);

  jsSubOptions options;
  jsSubOptions_Init(&options);
  options.Ordered = true;
  Must(js_SubscribeSync(&sub, js, "s.a", NULL, &options, NULL));
  printf("ordered");
  for (int i = 0; i < 3; ++i) {
    natsMsg *message = NULL;
    Must(natsSubscription_NextMsg(&message, sub, kWaitMs));
    printf(" %s", natsMsg_GetData(message));
  }
  printf("\n");
}

static void UseBucket(jsCtx *js) {
  kvStore *kv = NULL;
  Must(js_CreateKeyValue(&kv, js, &(kvConfig){.Bucket = "K", .History = 5}));
  uint64_t revision = 0;
  Must(kvStore_PutString(&revision, kv, "k", "one"));
  Must(kvStore_UpdateString(&revision, kv, "k", "two", revision));
  kvEntry *entry = NULL;
  Must(kvStore_Get(&entry, kv, "k"));
  printf("value %s %" PRIu64 "\n", kvEntry_ValueString(entry), kvEntry_Revision(entry));
  if (kvStore_UpdateString(&revision, kv, "k", "three", 1) == NATS_ERR) puts("stale refused");
  kvEntryList history;
  Must(kvStore_History(&history, kv, "k", NULL));
  printf("history");
  for (int i = 0; i < history.Count; ++i) printf(" %s", kvEntry_ValueString(history.Entries[i]));
  printf("\n");
}

int main(int argc, char **argv) {
  if (argc != 2) return 2;
  natsOptions *options = NULL;
  Must(natsOptions_Create(&options));
  Must(natsOptions_SetURL(options, argv[1]));
  Must(natsOptions_SetTimeout(options, kWaitMs));
  natsConnection *nc = NULL;
  Must(natsConnection_Connect(&nc, options));
  jsCtx *js = NULL;
  Must(natsConnection_JetStream(&js, nc, &(jsOptions){.Wait = kWaitMs}));
  FillStream(js);
  ReadStream(js);
  UseBucket(js);
  natsConnection_Close(nc);
  return 0;
}
