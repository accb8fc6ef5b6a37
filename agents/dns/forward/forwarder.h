// Answers to names outside of the cluster, from the node's resolvers. Equal questions are sent
// once. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "agents/dns/forward/cache.h"
#include "agents/dns/forward/upstream.h"
#include "agents/dns/zone/encode.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::dns {

struct ForwarderOptions {
  size_t max_cache_bytes = 16 << 20;
  size_t max_open = 1000;  // questions at a time; others fail at once
  // Clients repeat a question after 5 s: by then it has failed.
  bus::Duration timeout = std::chrono::milliseconds(1500);
  int tries = 3;
};

class Forwarder {
 public:
  using Done = std::function<void(Aged)>;

  Forwarder(bus::Ports ports, Upstream& upstream, ForwarderOptions options = {})
      : ports_(ports), upstream_(upstream), options_(options), cache_(options.max_cache_bytes) {}
  Forwarder(const Forwarder&) = delete;

  // Returns the answer if it is known.
  std::optional<Aged> find(const Question& question, bool dnssec);
  // Calls `done` once, perhaps at once. If no server answers, the answer is a failure.
  void ask(const Question& question, bool dnssec, Done done);

  // Each record has a zone and one of its servers. Only the servers of the longest zone get the
  // questions about its names. Earlier answers no longer count.
  void set_zones(const std::vector<Record>& zones);

  size_t open() const { return open_.size(); }

 private:
  struct Open {
    std::string name;
    uint16_t type = 0, id = 0;
    bool dnssec = false;
    std::vector<std::string> servers;
    int tries = 0;
    bool follows_silence = false;  // an earlier server hasn't answered it
    std::vector<Done> waiting;
  };
  std::string key_of(const Question& question, bool dnssec) const;
  std::vector<std::string>* servers_of_zone(std::string_view name);
  void send(const std::string& key, bool by_tcp);
  void on_answer(const std::string& key, bool by_tcp, const Result<std::string>& message);
  void probe_silent_servers_later();
  void probe(const std::string& server);
  void finish(const std::string& key, const SharedReply& reply, uint32_t lifetime);

  bus::Ports ports_;
  Upstream& upstream_;
  ForwarderOptions options_;
  Cache cache_;
  std::map<std::string, std::vector<std::string>, std::less<>> zones_;  // by names in wire format
  uint32_t generation_ = 0;            // of zones_; part of each key
  std::map<std::string, Open> open_;   // by the same keys as in the cache
  std::string preferred_;              // the server that answered after those before it were silent
  std::unique_ptr<bus::Timer> probe_;  // of those, until the first one answers
  Lifetime lifetime_;
};

}  // namespace kubus::dns
