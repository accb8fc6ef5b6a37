#include "agents/kubelet/pods/service_links.h"

#include <algorithm>
#include <cctype>

#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/strings.h"

namespace kubus::kubelet {
namespace {

constexpr bus::Duration kFresh = std::chrono::seconds(10);
constexpr bus::Duration kPatience = std::chrono::seconds(1);  // then cached Services are used
constexpr size_t kMaxNamespaces = 1024;
constexpr const char* kHome = "default";
constexpr const char* kApi = "kubernetes";

std::string variable(std::string_view name) {
  std::string out(name);
  for (char& c : out)
    c = c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return out;
}

bool is_linked(const Object& service) {
  const auto* spec = service.as<core::v1::Service>()->spec();
  std::string ip = spec ? string_of(spec->cluster_ip()) : "";
  return !ip.empty() && ip != "None" && spec->ports() && spec->ports()->size() > 0;
}

void add_service(const Object& service, Environment* out) {
  const auto* spec = service.as<core::v1::Service>()->spec();
  std::string prefix = variable(service.name()), ip = string_of(spec->cluster_ip());
  auto number = [](const auto* port) { return std::to_string(port->port().value_or(0)); };
  const auto* first = spec->ports()->Get(0);
  out->emplace_back(prefix + "_SERVICE_HOST", ip);
  out->emplace_back(prefix + "_SERVICE_PORT", number(first));
  for (const auto* port : *spec->ports()) {
    std::string name = string_of(port->name());
    if (!name.empty()) out->emplace_back(prefix + "_SERVICE_PORT_" + variable(name), number(port));
  }
  for (const auto* port : *spec->ports()) {
    std::string protocol = port->protocol() ? port->protocol()->str() : "TCP";
    std::string url = to_lower(protocol) + "://" + ip::with_port(ip, port->port().value_or(0));
    if (port == first) out->emplace_back(prefix + "_PORT", url);
    std::string own = prefix + "_PORT_" + number(port) + "_" + protocol;
    out->emplace_back(own, url);
    out->emplace_back(own + "_PROTO", to_lower(protocol));
    out->emplace_back(own + "_PORT", number(port));
    out->emplace_back(own + "_ADDR", ip);
  }
}

}  // namespace

Environment service_links(const std::vector<Object>& services) {
  std::vector<const Object*> sorted;
  for (const Object& s : services) {
    if (is_linked(s)) sorted.push_back(&s);
  }
  std::sort(sorted.begin(), sorted.end(),
            [](const Object* a, const Object* b) { return a->name() < b->name(); });
  Environment out;
  for (const Object* s : sorted) add_service(*s, &out);
  return out;
}

void ServiceCache::fetch(const std::string& ns, bus::Instant since,
                         std::function<void(bool)> done) {
  if (ns != kHome && !known_[kHome].answered) {
    std::weak_ptr<bool> alive = alive_;
    return fetch(kHome, {}, [this, alive, ns, since, done](bool good) {
      if (alive.expired()) return;
      good ? fetch(ns, since, done) : done(false);
    });
  }
  Known& known = known_[ns];
  since = std::max(since, ports_.clock.now() + -kFresh);
  if (known.answered && known.read_at >= since) return done(true);
  if (!ports_.bus.connected()) return done(known.answered);
  known.waiting.push_back({since, std::move(done)});
  if (!known.reading) read(ns);
  if (known.answered && !known.patience)
    known.patience = ports_.clock.after(kPatience, [this, ns] { finish(ns, true); });
}

void ServiceCache::read(const std::string& ns) {
  static const schema::KindInfo* const kServices = &schema::builtin_kind("", "services");
  known_[ns].reading = true;
  std::weak_ptr<bool> alive = alive_;
  auto listed = [this, alive, ns, sent = ports_.clock.now()](Result<kit::Page> page) {
    if (!alive.expired()) on_list(ns, sent, std::move(page));
  };
  client_.list_all(*kServices, ns, "", "", listed);
}

void ServiceCache::on_list(const std::string& ns, bus::Instant sent, Result<kit::Page> page) {
  Known& known = known_[ns];
  known.reading = false;
  bool failed = !page;
  if (page) {
    known.answered = true;
    known.read_at = sent;
    known.services = std::move(page->items);
  }
  finish(ns, failed);
  if (known_.size() > kMaxNamespaces) {
    std::erase_if(known_, [](const auto& k) {
      return k.first != kHome && !k.second.reading && k.second.waiting.empty();
    });
  }
}

// Answers the requests that the cached Services are new enough for, or all.
void ServiceCache::finish(const std::string& ns, bool all) {
  Known& known = known_[ns];
  auto waiting = std::exchange(known.waiting, {});
  auto ready = std::partition(waiting.begin(), waiting.end(),
                              [&](const Waiting& w) { return !all && known.read_at < w.since; });
  std::vector<Waiting> done(std::make_move_iterator(ready), std::make_move_iterator(waiting.end()));
  waiting.erase(ready, waiting.end());
  known.waiting = std::move(waiting);
  if (known.waiting.empty()) known.patience.reset();
  if (!known.waiting.empty() && !known.reading) read(ns);
  bool answered = known.answered;
  std::weak_ptr<bool> alive = alive_;
  for (const Waiting& w : done) {
    if (!alive.expired()) w.done(answered);
  }
}

Object ServiceCache::find(const std::string& ns, std::string_view name) const {
  auto known = known_.find(ns);
  if (known == known_.end()) return {};
  for (const Object& s : known->second.services) {
    if (s.name() == name) return s;
  }
  return {};
}

Environment ServiceCache::links(const std::string& ns, bool all) const {
  std::vector<Object> out;
  auto take = [&](const std::string& from, bool everything) {
    auto known = known_.find(from);
    if (known == known_.end()) return;
    if (everything && known->second.services.size() > kMaxLinkedServices) return;
    for (const Object& s : known->second.services) {
      if (everything || s.name() == kApi) out.push_back(s);
    }
  };
  bool home = ns == kHome;
  take(kHome, all && home && known_.count(kHome) &&
                  known_.at(kHome).services.size() <= kMaxLinkedServices);
  if (all && !home) take(ns, true);
  return service_links(out);
}

}  // namespace kubus::kubelet
