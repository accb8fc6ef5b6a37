// Runs simulated machines. Answers each line of its input with their traffic so far, as JSON. A
// line "NAME ADDRESS" first makes another machine join. Ends with its input.
//
// usage: fleet-load DIRECTORY SERVER TOKEN CA_HASH
#include <boost/json.hpp>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <thread>

#include "tests/bench/fleet/machine.h"

namespace {

using namespace kubus;

// The process itself has no connection.
class NoBus final : public bus::Bus {
 public:
  bool publish(const bus::Subject&, ByteView, const bus::Subject*) override { return false; }
  std::unique_ptr<bus::Subscription> subscribe(const bus::Pattern&, Handler) override { return {}; }
  std::unique_ptr<bus::Subscription> watch_state(StateHandler) override { return {}; }
  bool connected() const override { return false; }
  size_t max_payload() const override { return 0; }
};

void print(const bench::Traffic& t) {
  boost::json::object all{{"connections", t.connections},
                          {"connected", t.connected},
                          {"losses", t.losses},
                          {"subscriptions", t.subscriptions},
                          {"sent", t.sent},
                          {"sent_bytes", t.sent_bytes},
                          {"received", t.received},
                          {"received_bytes", t.received_bytes},
                          {"event_bytes", t.event_bytes}};
  std::cout << boost::json::serialize(all) << '\n' << std::flush;
}

}  // namespace

int main(int argc, char** argv) {
  std::vector<std::string> words(argv + 1, argv + argc);
  auto server = machine::parse_cluster_address(words.size() == 4 ? words[1] : "");
  if (!server) {
    std::fputs("usage: fleet-load DIRECTORY SERVER TOKEN CA_HASH\n", stderr);
    return 2;
  }
  bus::Host host({.component = "fleet",
                  .log_level = bus::Level::kWarn,
                  .create_bus = [](auto&, auto&) { return std::make_unique<NoBus>(); }});
  bench::Traffic traffic;
  std::vector<std::shared_ptr<void>> machines;
  auto on_line = [&](const std::string& line) {
    if (size_t space = line.find(' '); space != line.npos) {
      machine::ClusterConfig config;
      config.node = line.substr(0, space);
      config.address = line.substr(space + 1);
      config.ingress = true;
      auto joined = bench::join_machine(host, traffic, {*server, words[2], words[3]},
                                        {words[0] + "/" + config.node}, config);
      if (!joined) {
        std::cerr << config.node << " can't join: " << joined.error().message << '\n';
        std::_Exit(1);
      }
      machines.push_back(*std::move(joined));
    }
    print(traffic);
  };
  std::thread([&] {
    for (std::string line; std::getline(std::cin, line);) host.post([&, line] { on_line(line); });
    std::_Exit(0);
  }).detach();
  std::_Exit(host.run());
}
