#include "services/gateway/aggregation/api_servers.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "schemas/apiregistration/v1/api_service_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/net/reach/endpoints.h"
#include "services/gateway/aggregation/forwarding.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;
using apiregistration::v1::APIService;

constexpr bus::Duration kCheckInterval = std::chrono::seconds(10);
// After a failure; it grows with each further one.
constexpr bus::Duration kFirstRecheck = std::chrono::milliseconds(250);
constexpr bus::Duration kMaxRecheck = std::chrono::seconds(3);
// After a first failure, which may be that of one replica. New connections go to random ones.
constexpr size_t kConfirmingRequests = 8;
constexpr std::string_view kPassed = "Passed";

std::string name_of_api(const ForeignVersion& api) {
  return fmt::format("{}.{}", api.version, api.group);
}

// Returns "" if the APIService has no condition Available.
std::string available_reason(const Object& object) {
  const auto* status = object.as<APIService>()->status();
  for (const auto* c : Elements(get(status, &apiregistration::v1::APIServiceStatus::conditions))) {
    if (text_of(c->type()) == "Available") return string_of(c->reason());
  }
  return "";
}

reach::Server server_of(const apiregistration::v1::APIServiceSpec& spec) {
  const auto& service = *spec.service();
  reach::Server out{{.ns = string_of(service.namespace_()), .service = string_of(service.name())}};
  out.to.port = service.port().value_or(out.to.port);
  if (spec.ca_bundle()) out.ca_pem.assign(spec.ca_bundle()->begin(), spec.ca_bundle()->end());
  out.insecure = spec.insecure_skip_tls_verify().value_or(false);
  return out;
}

}  // namespace

ApiServers::ApiServers(bus::Ports ports, kit::Client& client, reach::Https& https,
                       std::function<FrontProxy()> front_proxy)
    : ports_(ports),
      client_(client),
      https_(https),
      front_proxy_(std::move(front_proxy)),
      informer_(ports, client,
                {.kind = &schema::builtin_kind("apiregistration.k8s.io", "apiservices")}) {
  informer_.on_change([this](const kit::Informer::Change& change) { on_change(change); });
  informer_.start();
}

Result<reach::Server> ApiServers::server(const std::string& name) const {
  auto found = all_.find(name);
  const Entry* entry = found == all_.end() ? nullptr : found->second.get();
  if (entry && entry->verdict && entry->verdict->reason == kPassed) return entry->server;
  return Error(Code::kUnavailable,
               fmt::format("the APIService {} is not available: {}", name,
                           entry && entry->verdict ? entry->verdict->message
                                                   : "its server has not answered yet"));
}

void ApiServers::suspect(const std::string& name) {
  auto found = all_.find(name);
  if (found == all_.end() || !found->second->timer) return;
  bus::Duration left = found->second->checked + kFirstRecheck - ports_.clock.now();
  check_after(found->second, std::max(left, bus::Duration(0)));
}

void ApiServers::on_change(const kit::Informer::Change& change) {
  if (!change.now && !change.before) return;
  std::string name((change.now ? change.now : change.before).name());
  const auto* spec = change.now ? change.now.as<APIService>()->spec() : nullptr;
  if (spec == nullptr || spec->service() == nullptr) {
    if (all_.erase(name) != 0) list_versions();
    return;
  }
  reach::Server server = server_of(*spec);
  std::shared_ptr<Entry>& entry = all_[name];
  if (!entry || entry->server.to != server.to || entry->server.ca_pem != server.ca_pem ||
      entry->server.insecure != server.insecure) {
    entry = std::make_shared<Entry>();
    entry->api = {.group = string_of(spec->group()), .version = string_of(spec->version())};
    entry->api.stale = true;
    entry->server = std::move(server);
    check_after(entry, {});
  } else if (entry->verdict && entry->verdict->reason != available_reason(change.now)) {
    suspect(name);
  }
  entry->api.group_priority = spec->group_priority_minimum().value_or(0);
  entry->api.version_priority = spec->version_priority().value_or(0);
  list_versions();
}

void ApiServers::check_after(const std::shared_ptr<Entry>& entry, bus::Duration delay) {
  entry->timer = ports_.clock.after(delay, [this, weak = Weak(entry)] {
    if (auto e = weak.lock()) check_service(e);
  });
}

// A store that doesn't answer says nothing about the server.
void ApiServers::check_service(const std::shared_ptr<Entry>& entry) {
  const reach::Destination& to = entry->server.to;
  auto done = lifetime_.bind([this, to, weak = Weak(entry)](const Result<Object>& service) {
    auto e = weak.lock();
    if (!e) return;
    if (service) return check_endpoints(e, *service);
    if (service.error().code != Code::kNotFound) return check_after(e, kMaxRecheck);
    conclude(e, {"ServiceNotFound",
                 fmt::format("service/{} in \"{}\" is not present", to.service, to.ns)});
  });
  client_.get({&schema::builtin_kind("", "services"), to.ns, to.service}, std::move(done));
  entry->checked = ports_.clock.now();
  entry->timer.reset();
}

void ApiServers::check_endpoints(const std::shared_ptr<Entry>& entry, const Object& service) {
  const reach::Destination& to = entry->server.to;
  auto done = lifetime_.bind([this, to, service,
                              weak = Weak(entry)](const Result<kit::Page>& slices) {
    auto e = weak.lock();
    if (!e) return;
    if (!slices) return check_after(e, kMaxRecheck);
    auto ready = reach::endpoints_of(service, slices->items, to.port);
    if (ready) return check_discovery(e, 1);
    std::string of = fmt::format("service/{} in \"{}\"", to.service, to.ns);
    if (ready.error().code == Code::kNotFound)
      return conclude(e, {"ServicePortError", fmt::format("{} has no TCP port {}", of, to.port)});
    conclude(e, {slices->items.empty() ? "EndpointsNotFound" : "MissingEndpoints",
                 fmt::format("{} has no ready endpoints", of)});
  });
  client_.list_all(schema::builtin_kind("discovery.k8s.io", "endpointslices"), to.ns,
                   reach::slices_of(to.service), "", std::move(done));
}

void ApiServers::check_discovery(const std::shared_ptr<Entry>& entry, size_t requests) {
  constexpr int kOk = 200;
  FrontProxy own = front_proxy_();
  entry->server.certificate_pem = std::move(own.certificate_pem);
  entry->server.key_pem = std::move(own.key_pem);
  reach::Request request =
      own_request(fmt::format("/apis/{}/{}", entry->api.group, entry->api.version));
  std::string url =
      fmt::format("https://{}{}", authority_of(entry->server.to), request.message.target);
  auto done = [this, url, requests, weak = Weak(entry)](Result<reach::Answer> answer) {
    auto e = weak.lock();  // it owns the call
    if (answer && answer->status != kOk)
      answer = Error(Code::kUnavailable, fmt::format("status {}", answer->status));
    auto resources = answer ? discovered_resources(answer->body, e->api.group, e->api.version)
                            : Result<json::array>(answer.error());
    if (!resources && --e->unanswered > 0) return;
    e->calls.clear();
    if (!resources && requests == 1 && e->failures == 0)
      return check_discovery(e, kConfirmingRequests);
    if (!resources) {
      return conclude(
          e, {"FailedDiscoveryCheck", fmt::format("failing or missing response from {}: {}", url,
                                                  resources.error().message)});
    }
    if (e->api.resources != *resources) e->api.stale = true;  // makes conclude() list them
    e->api.resources = *std::move(resources);
    conclude(e, {std::string(kPassed), "all checks passed"});
  };
  entry->unanswered = requests;
  for (size_t i = 0; i < requests; ++i)
    entry->calls.push_back(https_.send(entry->server, request, done));
}

void ApiServers::conclude(const std::shared_ptr<Entry>& entry, Verdict verdict) {
  bool passed = verdict.reason == kPassed;
  entry->failures = passed ? 0 : entry->failures + 1;
  entry->verdict = std::move(verdict);
  if (std::exchange(entry->api.stale, !passed) == passed) list_versions();
  check_after(entry,
              passed ? kCheckInterval : std::min(kFirstRecheck * entry->failures, kMaxRecheck));
  report(entry);
}

void ApiServers::report(const std::shared_ptr<Entry>& entry) {
  Object object = informer_.find("", name_of_api(entry->api));
  if (!object) return;
  const Verdict& verdict = *entry->verdict;
  std::string stored = available_reason(object);
  bool passed = verdict.reason == kPassed;
  if (stored == verdict.reason) entry->reported = stored;
  if (stored == verdict.reason || (!passed && !stored.empty() && entry->reported == verdict.reason))
    return;
  json::object condition{{"type", "Available"},
                         {"status", passed ? "True" : "False"},
                         {"lastTransitionTime", codec::format_time(ports_.clock.wall_seconds())},
                         {"reason", verdict.reason},
                         {"message", verdict.message}};
  json::value status = codec::part_to_value(object.kind(), object.bytes(), "status");
  json::array conditions;
  for (const json::value& c : array_in(status, "conditions")) {
    if (text_in(c, "type") != "Available") {
      conditions.push_back(c);
    } else if (text_in(c, "status") == text_in(condition, "status")) {
      condition["lastTransitionTime"] = value_in(c, "lastTransitionTime");
    }
  }
  conditions.insert(conditions.begin(), std::move(condition));
  kit::WriteOptions options;
  options.subresource = "status";
  options.revision = object.revision();
  json::object patch{{"status", json::object{{"conditions", std::move(conditions)}}}};
  client_.merge_patch(object.key(), json::serialize(patch), std::move(options),
                      [reason = verdict.reason, weak = Weak(entry)](const Result<Object>& written) {
                        if (auto e = weak.lock(); e && written) e->reported = reason;
                      });
}

void ApiServers::list_versions() {
  versions_.clear();
  for (const auto& [name, entry] : all_) versions_.push_back(entry->api);
}

}  // namespace kubus::gateway
