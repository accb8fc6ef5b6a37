#include "agents/dns/forward/forwarder.h"
#include "agents/dns/zone/name.h"

#include <algorithm>

namespace kubus::dns {
namespace {

constexpr uint32_t kUpstreamFailureLifetime = 1;
constexpr std::chrono::seconds kProbeInterval{5};

// Another server may know better.
bool is_failure(const Reply& reply) {
  return reply.code != ResponseCode::kOk && reply.code != ResponseCode::kNoSuchName;
}

}  // namespace

std::string Forwarder::key_of(const Question& question, bool dnssec) const {
  std::string out(question.name);
  out += static_cast<char>(question.type >> 8);
  out += static_cast<char>(question.type & 255);
  out += static_cast<char>(dnssec);
  out += std::to_string(generation_);
  return out;
}

void Forwarder::set_zones(const std::vector<Record>& zones) {
  ++generation_;
  zones_.clear();
  for (const Record& r : zones)
    zones_[wire_name(r.name)].push_back(r.value +
                                        (r.port == 0 ? "" : ":" + std::to_string(r.port)));
}

std::vector<std::string>* Forwarder::servers_of_zone(std::string_view name) {
  for (; name.size() > 1; name = parent_of(name)) {
    if (auto zone = zones_.find(name); zone != zones_.end()) return &zone->second;
  }
  return nullptr;
}

std::optional<Aged> Forwarder::find(const Question& question, bool dnssec) {
  return cache_.find(key_of(question, dnssec), ports_.clock.now());
}

void Forwarder::ask(const Question& question, bool dnssec, Done done) {
  std::string key = key_of(question, dnssec);
  if (auto known = cache_.find(key, ports_.clock.now())) return done(*std::move(known));
  if (auto same = open_.find(key); same != open_.end()) {
    same->second.waiting.push_back(std::move(done));
    return;
  }
  const std::vector<std::string>* of_zone = servers_of_zone(question.name);
  std::vector<std::string> servers = of_zone ? *of_zone : upstream_.servers();
  if (servers.empty() || open_.size() >= options_.max_open)
    return done({failure(ResponseCode::kServerFailure)});
  // The machine's order counts, because only the first server may know private names. But while
  // that is silent, no question should wait for it.
  if (auto good = std::ranges::find(servers, preferred_); !of_zone && good != servers.end())
    std::ranges::rotate(servers, good);
  Open& open = open_[key];
  open.name = question.name;
  open.type = question.type;
  open.dnssec = dnssec;
  open.servers = std::move(servers);
  open.waiting.push_back(std::move(done));
  send(key, false);
}

void Forwarder::send(const std::string& key, bool by_tcp) {
  Open& open = open_.at(key);
  open.id = static_cast<uint16_t>(ports_.random.next());
  const std::string& server = open.servers[static_cast<size_t>(open.tries) % open.servers.size()];
  upstream_.ask({.server = server,
                 .message = encode_query({open.name, open.type}, open.id, open.dnssec),
                 .by_tcp = by_tcp,
                 .timeout = options_.timeout},
                lifetime_.bind([this, key, by_tcp](const Result<std::string>& message) {
                  on_answer(key, by_tcp, message);
                }));
}

void Forwarder::on_answer(const std::string& key, bool by_tcp, const Result<std::string>& message) {
  Open& open = open_.at(key);
  SharedReply reply = failure(ResponseCode::kServerFailure);
  uint32_t lifetime = kUpstreamFailureLifetime;
  if (message) {
    auto received = decode(as_bytes(*message), {open.name, open.type}, open.id);
    if (received && received->truncated && !by_tcp) return send(key, true);
    if (received) {
      reply = received->reply;
      lifetime = received->lifetime;
    }
  }
  size_t server = static_cast<size_t>(open.tries) % open.servers.size();
  open.follows_silence |= !message;
  if (auto* zone = servers_of_zone(open.name); zone && !is_failure(*reply)) {
    // A zone's servers are equal, so the one that answers stays the first.
    std::ranges::rotate(*zone, std::ranges::find(*zone, open.servers[server]));
  } else if (!is_failure(*reply)) {
    if (open.follows_silence) preferred_ = open.servers[server];
    if (open.follows_silence && !probe_) probe_silent_servers_later();
  } else if (++open.tries < options_.tries) {
    return send(key, false);
  }
  finish(key, reply, lifetime);
}

void Forwarder::probe_silent_servers_later() {
  probe_ = ports_.clock.after(kProbeInterval, [this] {
    std::vector<std::string> servers = upstream_.servers();
    auto good = std::ranges::find(servers, preferred_);
    if (good == servers.begin() || good == servers.end()) {
      return probe_.reset();
    }
    probe_silent_servers_later();
    for (auto server = servers.begin(); server != good; ++server) probe(*server);
  });
}

// Any answer about the root zone shows that the server is back, also a refusal.
void Forwarder::probe(const std::string& server) {
  const std::string root = wire_name(".");
  auto id = static_cast<uint16_t>(ports_.random.next());
  upstream_.ask(
      {.server = server,
       .message = encode_query({root, static_cast<uint16_t>(RecordType::kSoa)}, id, false),
       .timeout = options_.timeout},
      lifetime_.bind([this, server](const Result<std::string>& message) {
        if (!message) return;
        std::vector<std::string> servers = upstream_.servers();
        if (std::ranges::find(servers, server) < std::ranges::find(servers, preferred_))
          preferred_ = server;
      }));
}

void Forwarder::finish(const std::string& key, const SharedReply& reply, uint32_t lifetime) {
  cache_.put(key, reply, std::chrono::seconds(lifetime), ports_.clock.now());
  auto open = open_.extract(key);
  for (const Done& done : open.mapped().waiting) done({reply});
}

}  // namespace kubus::dns
