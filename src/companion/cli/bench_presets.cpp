#include "companion/cli/bench_presets.h"

#include <CLI/CLI.hpp>
#include <string>
#include <string_view>

#include "companion/load/mix_layout.h"

namespace martlet::cli {
namespace {

using load::Plan;
using load::Scenario;

// The `nats` command's.
constexpr int kBatch = 500;
constexpr uint64_t kStored = 100'000;

constexpr Preset kPresets[] = {
    {"pub", "Publish without subscribers: the cost of parsing alone",
     [](Plan& plan) { plan.scenario = Scenario::kPublish; }},
    {"pubsub", "One publisher and one subscriber (--pubs and --subs for more)", [](Plan&) {}},
    {"pairs", "Independent pairs of a publisher and a subscriber (10, --pubs and --subs)",
     [](Plan& plan) {
       plan.topology = load::Topology::kPairs;
       plan.publishers = plan.subscribers = 10;
     }},
    {"fanout", "One publisher to many subscribers (100, --subs)",
     [](Plan& plan) { plan.subscribers = 100; }},
    {"fanin", "Many publishers to one subscriber (100, --pubs)",
     [](Plan& plan) { plan.publishers = 100; }},
    {"mesh", "Every publisher to every subscriber (10 x 10, --pubs and --subs)",
     [](Plan& plan) { plan.publishers = plan.subscribers = 10; }},
    {"queue", "One queue group (of 10, --subs)",
     [](Plan& plan) {
       plan.queue = "workers";
       plan.subscribers = 10;
     }},
    {"subjects", "Many subjects (1,000 in rotation; --subjects, --order, --wildcard)",
     [](Plan& plan) { plan.subjects = 1000; }},
    {"headers", "Messages with headers (3, --headers)", [](Plan& plan) { plan.header_count = 3; }},
    {"churn",
     "One to one, while other clients subscribe and unsubscribe (10,000 per second, --churn)",
     [](Plan& plan) { plan.churn_per_second = 10'000; }},
    {"slow", "Healthy subscribers (10, --subs) and one that never reads (--stuck)",
     [](Plan& plan) {
       plan.subscribers = 10;
       plan.stuck_subscribers = 1;
     }},
    {"mixed",
     "Small messages at a fixed rate (10,000 per second) during a flood of 64 KiB messages (5,000, "
     "--flood)",
     [](Plan& plan) {
       plan.rate = 10'000;
       plan.flood_per_second = 5'000;
     }},
    {"latency", "Open loop: messages sent on schedule (10,000 per second, --rate, --poisson)",
     [](Plan& plan) { plan.rate = 10'000; }},
    {"request", "Requests and replies in a closed loop (--depth), or an open loop with --rate",
     [](Plan& plan) { plan.scenario = Scenario::kRequest; }},
    {"mix",
     "Production mix: users with permissions, 100,000 subjects, queue groups, requests and churn "
     "(--print-config, --rate)",
     load::MakeMix},
    {"subscriptions", "Subscribe to many subjects (100,000, --subscriptions), then publish on them",
     [](Plan& plan) {
       plan.scenario = Scenario::kSubscriptions;
       plan.subscriptions = 100'000;
     }},
    {"idle", "Idle connections (1,000, --connections): memory and CPU per connection",
     [](Plan& plan) {
       plan.scenario = Scenario::kIdle;
       plan.subscribers = 1000;
       plan.subscriptions = 1;
     }},
    {"connect",
     "Connect, send CONNECT, PING and one SUB, as fast as possible (1,000, --connections)",
     [](Plan& plan) {
       plan.scenario = Scenario::kConnect;
       plan.subscribers = 1000;
       plan.subscriptions = 1;
     }},
    {"herd", "Drop all connections at once and reconnect (1,000 with 10 subscriptions each)",
     [](Plan& plan) {
       plan.scenario = Scenario::kHerd;
       plan.subscribers = 1000;
       plan.subscriptions = 10;
     }},
    {"js pub sync", "Publish to a stream, each message after the last one was acknowledged",
     [](Plan& plan) { plan.scenario = Scenario::kStreamPublish; }},
    {"js pub async", "Publish to a stream with many messages in flight (500, --batch)",
     [](Plan& plan) {
       plan.scenario = Scenario::kStreamPublish;
       plan.depth = kBatch;
     }},
    {"js consume", "Receive and acknowledge the messages of a stream (100,000, --msgs)",
     [](Plan& plan) {
       plan.scenario = Scenario::kStreamConsume;
       plan.depth = kBatch;
       plan.messages = kStored;
     }},
    {"js fetch", "The same in batches (of 500, --batch), one after the other",
     [](Plan& plan) {
       plan.scenario = Scenario::kStreamFetch;
       plan.depth = kBatch;
       plan.messages = kStored;
     }},
    {"js latency", "From publish to delivery, on schedule (500 per second, --rate, --replicas)",
     [](Plan& plan) {
       plan.scenario = Scenario::kStreamLatency;
       plan.depth = kBatch;
       plan.rate = 500;
     }},
    {"kv put", "Put keys of a key/value bucket, one after the other",
     [](Plan& plan) {
       plan.scenario = Scenario::kStreamPublish;
       plan.bucket = true;
       plan.stream = "benchbucket";
     }},
    {"kv get", "Get the keys of a key/value bucket (100,000, --msgs), one after the other",
     [](Plan& plan) {
       plan.scenario = Scenario::kBucketGet;
       plan.bucket = true;
       plan.stream = "benchbucket";
       plan.messages = kStored;
     }},
    {"limit", "The limit of this client, measured without a server",
     [](Plan& plan) {
       plan.scenario = Scenario::kLimit;
       plan.size_bytes = 16;
     }},
};

}  // namespace

std::span<const Preset> BenchPresets() { return kPresets; }

CLI::App& AddScenario(CLI::App& app, const Preset& preset) {
  CLI::App* parent = &app;
  std::string_view left = preset.name;
  for (size_t blank = left.find(' '); blank != left.npos; blank = left.find(' ')) {
    const std::string word(left.substr(0, blank));
    left.remove_prefix(blank + 1);
    const auto known =
        parent->get_subcommands([&](CLI::App* command) { return command->get_name() == word; });
    if (!known.empty()) {
      parent = known.front();
      continue;
    }
    const std::string help = word == "js"   ? "JetStream: publish to a stream, consume it"
                             : word == "kv" ? "Key/value buckets of JetStream"
                                            : "Publish to a stream";
    parent = parent->add_subcommand(word, help)->fallthrough();
    parent->require_subcommand(1);
  }
  return *parent->add_subcommand(std::string(left), preset.help)->fallthrough();
}

}  // namespace martlet::cli
