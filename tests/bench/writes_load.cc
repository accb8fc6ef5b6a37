// The store's processor time for scheduling a Pod: the writes of its creation, binding and Event,
// and the expiry of that Event.
// Runs a complete store on a simulated bus with disks in memory. usage: writes-load PODS
// Prints one JSON line: microseconds per write.
#include <cstdlib>
#include <ctime>
#include <functional>

#include "schemas/lib/codec/codec.h"
#include "services/store/testing/store_fixture.h"
#include "tests/bench/scale/cases.h"

namespace {

using namespace kubus;
namespace json = boost::json;
using store::testing::StoreWorld;

double cpu_us() {
  timespec t{};
  ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
  return static_cast<double>(t.tv_sec) * 1e6 + static_cast<double>(t.tv_nsec) / 1e3;
}

class Load {
 public:
  explicit Load(int pods) : pods_(pods) {
    replies_ = bus_.subscribe(bus::Pattern::given(reply_.str()), [](bus::Message) {});
    world_.world.run_for(std::chrono::seconds(1));
    for (const char* ns : bench::kNamespaces)
      world_.create("namespaces", "", R"({"metadata":{"name":")" + std::string(ns) + "\"}}");
  }

  // Sends `bulk` operations in each request, and 64 requests in each turn of the store.
  double writes(const char* resource, const char* subresource, int bulk,
                const std::function<Buffer(const std::string& name)>& object) {
    constexpr int kAtOnce = 64;
    std::vector<Buffer> requests;
    for (int i = 0; i < pods_;)
      requests.push_back(request(resource, subresource, bulk, &i, object));
    bus::Subject to = world_.subjects.api(Actor("admin"), "create", "", resource);
    double began = cpu_us();
    for (size_t i = 0; i < requests.size(); ++i) {
      bus_.publish(to, requests[i], &reply_);
      if ((i + 1) % kAtOnce == 0) world_.world.run_for(std::chrono::milliseconds(20));
    }
    world_.world.run_for(std::chrono::seconds(5));  // includes writing the tables
    return (cpu_us() - began) / pods_;
  }

  // Runs until the store has deleted all Events for their age.
  double expiry() {
    double began = cpu_us();
    world_.world.run_for(store::MaintenanceOptions().event_ttl + std::chrono::minutes(1));
    return (cpu_us() - began) / pods_;
  }

  uint64_t revision() { return world_.store().state().committed().revision().value(); }

 private:
  Buffer request(const char* resource, const char* subresource, int bulk, int* next,
                 const std::function<Buffer(const std::string& name)>& object) {
    wire::RequestT out;
    out.id = "request-" + std::string(resource) + subresource + std::to_string(*next);
    for (int end = std::min(pods_, *next + bulk); *next < end; ++*next) {
      std::string name = "pod-" + std::to_string(*next);
      auto one = StoreWorld::request(wire::Verb::Create, resource, bench::kNamespaces[1], name);
      one.operations[0]->subresource = subresource;
      one.operations[0]->object = object(name);
      one.operations[0]->return_object = false;
      out.operations.push_back(std::move(one.operations[0]));
    }
    flatbuffers::FlatBufferBuilder builder;
    builder.Finish(wire::CreateRequest(builder, &out));
    return {builder.GetBufferPointer(), builder.GetBufferPointer() + builder.GetSize()};
  }

  int pods_;
  StoreWorld world_;
  bus::Bus& bus_ = world_.host("load").ports().bus;
  bus::Subject reply_ = world_.subjects.reply(Actor("admin"), "load");
  std::unique_ptr<bus::Subscription> replies_;
};

json::value binding(const std::string& name) {
  return {{"metadata", {{"name", name}, {"namespace", bench::kNamespaces[1]}}},
          {"target", {{"apiVersion", "v1"}, {"kind", "Node"}, {"name", "node-" + name}}}};
}

json::value event(const std::string& name) {
  json::object about{{"kind", "Pod"},
                     {"name", name},
                     {"namespace", bench::kNamespaces[1]},
                     {"uid", "10c0ee38-1b70-42cf-9a4a-1b1d4b0d6ad6"},
                     {"apiVersion", "v1"},
                     {"resourceVersion", "12345"}};
  return {{"metadata", {{"name", name}, {"namespace", bench::kNamespaces[1]}}},
          {"involvedObject", std::move(about)},
          {"reason", "Scheduled"},
          {"message", "Successfully assigned " + name + " to node-" + name},
          {"source", {{"component", "default-scheduler"}}},
          {"firstTimestamp", "2026-12-17T12:00:00Z"},
          {"lastTimestamp", "2026-12-17T12:00:00Z"},
          {"count", 1},
          {"type", "Normal"},
          {"reportingComponent", "default-scheduler"}};
}

}  // namespace

int main(int argc, char** argv) {
  int pods = argc == 2 ? std::atoi(argv[1]) : 0;
  if (pods <= 0) return 2;
  Load load(pods);
  uint64_t before = load.revision();
  const auto& bindings = schema::builtin_kind("", "Binding");
  double create = load.writes("pods", "", 1, [](const std::string& name) {
    return StoreWorld::encode(
        "pods", store::testing::parse(bench::pod_json("default", bench::kNamespaces[1], name)));
  });
  double bind = load.writes("pods", "binding", 64, [&](const std::string& name) {
    return *codec::from_value(bindings, binding(name), nullptr);
  });
  double tell = load.writes("events", "", 64, [](const std::string& name) {
    return StoreWorld::encode("events", event(name));
  });
  double expire = load.expiry();
  uint64_t written = load.revision() - before;
  if (written != 4 * static_cast<uint64_t>(pods)) {
    std::fprintf(stderr, "%llu writes of %d Pods were done\n",
                 static_cast<unsigned long long>(written), pods);
    return 1;
  }
  std::printf("{\"create_us\": %.1f, \"bind_us\": %.1f, \"event_us\": %.1f, \"expire_us\": %.1f}\n",
              create, bind, tell, expire);
}
