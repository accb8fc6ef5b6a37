#include "agents/kubelet/pods/service_links.h"

#include <algorithm>
#include <cctype>

#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/strings.h"

namespace kubus::kubelet {
namespace {

constexpr bus::Duration kFresh = std::chrono::seconds(10);
constexpr bus::Duration kPatience = std::chrono::seconds(1);   // then cached Services are used
constexpr bus::Duration kApiFresh = std::chrono::minutes(10);  // its address doesn't change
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

void ServiceCache::links(const std::string& ns, bool all, bus::Instant since,
                         std::optional<Environment> earlier,
                         std::function<void(Environment, bool whole)> done) {
  Key api{kHome, kApi};
  bus::Instant now = ports_.clock.now();
  since = std::max(since, now + -kFresh);
  bool patient = !earlier;
  auto with_api = [this, ns, all, since, patient, earlier = std::move(earlier),
                   done = std::move(done)](const Known& home) {
    if (!home.answered) return done(earlier.value_or(Environment()), !patient);
    if (!all) return done(home.variables, true);
    auto with_list = [ns, earlier, done, first = home.variables](const Known& list) {
      if (!list.answered) return done(earlier.value_or(first), earlier.has_value());
      if (ns == kHome && !list.variables.empty()) return done(list.variables, true);
      Environment out = first;
      out.insert(out.end(), list.variables.begin(), list.variables.end());
      done(std::move(out), true);
    };
    fetch({ns, ""}, {since, with_list, patient});
  };
  fetch(api, {known_[api].service ? now + -kApiFresh : since, std::move(with_api), patient});
}

void ServiceCache::find(const std::string& ns, const std::string& name, bus::Instant since,
                        std::function<void(std::optional<Object>)> done) {
  Key key{ns, name};
  bus::Instant oldest = ports_.clock.now() + -kFresh;
  auto with_service = [done = std::move(done)](const Known& known) {
    done(known.answered ? std::optional(known.service) : std::nullopt);
  };
  fetch(key, {std::max(since, oldest), std::move(with_service), true});
}

void ServiceCache::fetch(const Key& key, Waiting request) {
  if (!ports_.bus.connected() && !known_.contains(key)) return request.done({});
  Known& known = known_[key];
  bool current = known.answered && known.read_at >= request.since;
  if (current || !ports_.bus.connected()) return request.done(known);
  request.patient &= !known.answered;
  if (!request.patient && !known.patience)
    known.patience = ports_.clock.after(kPatience, [this, key] { finish(key, Reason::kPatience); });
  known.waiting.push_back(std::move(request));
  if (!known.reading) read(key);
}

void ServiceCache::read(const Key& key) {
  static const schema::KindInfo* const kServices = &schema::builtin_kind("", "services");
  known_[key].reading = true;
  known_[key].expiry.reset();
  auto answered = lifetime_.bind(
      [this, key, sent = ports_.clock.now()](const Result<std::vector<Object>>& services) {
        on_read(key, sent, services);
      });
  if (key.second.empty()) {
    return client_.list_all(*kServices, key.first, "", "", [answered](Result<kit::Page> page) {
      page ? answered(std::move(page->items)) : answered(page.error());
    });
  }
  client_.get({kServices, key.first, key.second}, [answered](const Result<Object>& service) {
    if (service) return answered(std::vector{*service});
    bool absent = service.error().code == Code::kNotFound;
    absent ? answered(std::vector<Object>()) : answered(service.error());
  });
}

void ServiceCache::on_read(const Key& key, bus::Instant sent,
                           const Result<std::vector<Object>>& services) {
  Known& known = known_[key];
  known.reading = false;
  if (services) {
    known.answered = true;
    known.read_at = sent;
    known.variables =
        services->size() > kMaxLinkedServices ? Environment() : service_links(*services);
    if (!key.second.empty()) known.service = services->empty() ? Object() : services->front();
  }
  if (key.second.empty())
    known.expiry = ports_.clock.after(kFresh, [this, key] { known_.erase(Key(key)); });
  finish(key, services ? Reason::kAnswer : Reason::kFailure);
}

// Answers the requests that need not wait any longer.
void ServiceCache::finish(const Key& key, Reason reason) {
  Known& known = known_[key];
  std::vector<Waiting> ready;
  for (Waiting& w : std::exchange(known.waiting, {})) {
    bool ends = reason == Reason::kAnswer ? known.read_at >= w.since
                                          : reason == Reason::kFailure || !w.patient;
    (ends ? ready : known.waiting).push_back(std::move(w));
  }
  if (!known.waiting.empty() && !known.reading) read(key);
  if (known.waiting.empty() || reason == Reason::kPatience) known.patience.reset();
  Lifetime::Watch watch = lifetime_.watch();
  for (const Waiting& w : ready) {
    if (!watch.ended()) w.done(known);
  }
}

}  // namespace kubus::kubelet
