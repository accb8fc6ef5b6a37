#include "agents/dns/dns.h"

#include <fmt/format.h>

#include "agents/dns/zone/further_names.h"
#include "agents/dns/zone/name.h"
#include "bus/selections.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/containers/pod_options.h"
#include "services/common/host/node/pod_network/dns_slices.h"
#include "services/common/host/node/pod_network/guest_network.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/common/kinds/settings/values.h"

namespace kubus::dns {
namespace {

constexpr const char* kOwnService = "kube-system/kube-dns";
constexpr size_t kMaxInTurn = 500;  // Services: questions are answered in between
// Until then the proxy has the new endpoints' rules, which come before the address.
constexpr bus::Duration kGiveUpAfter = std::chrono::seconds(2);
constexpr bus::Duration kServeAgain = std::chrono::seconds(10);
constexpr bus::Duration kKeepAfter = std::chrono::seconds(5);
// How long and how many questions wait for the slices outside the selection.
constexpr bus::Duration kWaitForSlices = std::chrono::seconds(1);
constexpr size_t kMaxWaitingQuestions = 1024;
// The settings' records are kept like a Service's, so that earlier releases can read the file.
constexpr const char *kHosts = "settings/~hosts", *kZones = "settings/~zones";

}  // namespace

Dns::Dns(bus::Ports ports, Zone& zone, DnsOptions options)
    : ports_(ports),
      zone_(zone),
      options_(std::move(options)),
      client_(ports, options_.client),
      services_(ports, client_, bus::kDnsSelection),
      settings_(ports, client_, {.kind = settings::key().kind}) {
  zone_.request_endpoints = std::bind_front(&Dns::request_endpoints, this);
  for (const auto& [service, records] : options_.kept.services)
    service == kZones ? set_zones(*records) : zone_.set(service, *records);
  wanted_ = options_.kept.address;
  options_.kept = {};
  if (options_.patience == bus::Duration::zero()) {
    start_answering();
  } else {
    start_timer_ = ports_.clock.after(options_.patience, [this] { start_answering(); });
  }
  services_.on_change([this](const std::string& service) {
    dirty_.insert(service);
    for (const auto& [borrower, lender] : lenders_) {
      if (lender == service) dirty_.insert(borrower);
    }
    arm();
  });
  services_.on_synced([this] { on_synced(); });
  services_.start();
  settings_.on_change([this](const kit::Informer::Change&) { on_settings(); });
  settings_.on_synced([this] { on_settings(); });
  settings_.start();
}

void Dns::start_answering() {
  start_timer_.reset();
  if (!wanted_.empty()) serve();
  if (options_.started) options_.started();
}

void Dns::on_settings() {
  Object object = settings_.find("", settings::key().name);
  const boost::json::object spec = object ? settings::spec_of(object) : boost::json::object();
  std::set<Record> hosts, zones;
  for (const boost::json::value& item : array_in(spec, "dnsHosts")) {
    auto host = settings::parse_dns_host(item.as_string());
    if (!host || zone_.holds(wire_name(host->name))) continue;
    bool v4 = ip::family_of(host->address) == ip::Family::kV4;
    hosts.insert({host->name, v4 ? RecordType::kA : RecordType::kAaaa, host->address});
  }
  for (const boost::json::value& item : array_in(spec, "dnsForwards")) {
    if (auto zone = settings::parse_dns_forward(item.as_string()))
      zones.insert({zone->name, RecordType::kNone, zone->address, zone->port});
  }
  zone_.set(kHosts, {hosts.begin(), hosts.end()});
  set_zones({zones.begin(), zones.end()});
  if (complete_) keep_soon();
}

void Dns::set_zones(std::vector<Record> zones) {
  if (zones != zones_ && options_.forward) options_.forward(zones);
  zones_ = std::move(zones);
}

void Dns::on_silence(const agents::Silence& silence) {
  silence_ = silence;
  avoid_dead();
}

// Without the store, nothing else would report a dead machine that has never answered.
void Dns::avoid_dead() {
  zone_.avoid(std::bind_front(agents::is_on, services_.synced() ? silence_.lost : silence_.all));
}

void Dns::on_synced() {
  avoid_dead();
  for (const auto& [service, records] : zone_.services()) {
    if (!service.empty() && service != kHosts && !services_.find(service)) dirty_.insert(service);
  }
  arm();
}

void Dns::arm() {
  if (timer_ || !services_.synced()) return;
  timer_ = ports_.clock.after({}, [this] { on_turn(); });
}

void Dns::on_turn() {
  timer_.reset();
  for (size_t i = 0; i < kMaxInTurn && !dirty_.empty(); ++i)
    update(dirty_.extract(dirty_.begin()).value());
  if (!dirty_.empty()) return arm();
  if (!std::exchange(complete_, true)) choose_address(services_.find(kOwnService));
  if (start_timer_) start_answering();
  if (widened_ && services_.has_all_slices()) {
    zone_.request_endpoints = nullptr;
    answer_waiting();
  }
  keep_soon();
}

// Few programs use these names, and all nodes would receive each change of each slice for them.
void Dns::request_endpoints(std::function<void()> done) {
  if (!std::exchange(widened_, true)) {
    wait_timer_ = ports_.clock.after(kWaitForSlices, [this] { answer_waiting(); });
    services_.widen();
    arm();
  }
  if (!wait_timer_ || waiting_.size() >= kMaxWaitingQuestions) return done();
  waiting_.push_back(std::move(done));
}

void Dns::answer_waiting() {
  wait_timer_.reset();
  for (const auto& done : std::exchange(waiting_, {})) done();
}

void Dns::update(const std::string& key) {
  Object service = services_.find(key);
  std::vector<Record> records;
  std::vector<Object> slices = services_.slices_of(key);
  std::erase_if(slices, pod_network::is_guest_dns_slice);
  if (!services_.has_all_slices()) std::erase_if(slices, std::not_fn(pod_network::is_dns_slice));
  if (service) records = records_of(service, slices, zone_.domain());
  lenders_.erase(key);
  if (service && options_.all_ports) borrow_address(key, service, &records);
  if (service) add_further_names(service, zone_.domain(), &records);
  zone_.set(key, std::move(records));
  if (complete_ && key == kOwnService) choose_address(service);
}

// Each node decides this, so names lead to the Pods wherever the fixed address wouldn't work.
void Dns::borrow_address(const std::string& key, const Object& service,
                         std::vector<Record>* records) {
  auto from = service.annotation(containers::kAddressFrom);
  if (!from) return;
  lenders_[key] = fmt::format("{}/{}", service.ns(), *from);
  Object lender = services_.find(lenders_[key]);
  if (!lender || lender.annotation(containers::kAllPorts) != "true") return;
  std::string name = fmt::format("{}.{}.svc.{}", service.name(), service.ns(), zone_.domain());
  auto is_address = [](const Record& r) {
    return r.type == RecordType::kA || r.type == RecordType::kAaaa;
  };
  std::erase_if(*records, [&](const Record& r) { return r.name == name && is_address(r); });
  for (const Record& r : records_of(lender, {}, zone_.domain())) {
    if (is_address(r)) records->push_back({name, r.type, r.value});
  }
  std::sort(records->begin(), records->end());
}

void Dns::choose_address(const Object& service) {
  std::string wanted;
  std::vector<Object> slices = services_.slices_of(kOwnService);
  std::erase_if(slices, pod_network::is_guest_dns_slice);
  if (service && !has_endpoints(slices))
    wanted = string_of(service.as<core::v1::Service>()->spec()->cluster_ip());
  if (wanted == "None") wanted.clear();
  if (wanted == wanted_) return;
  wanted_ = std::move(wanted);
  if (!wanted_.empty()) return serve();
  serve_timer_ = ports_.clock.after(kGiveUpAfter, [this] { serve(); });
}

void Dns::serve() {
  serve_timer_.reset();
  if (address_ == wanted_) return;
  Status served = options_.serve(wanted_);
  std::string trouble = served ? "" : served.error().message;
  if (!served && trouble != trouble_) ports_.log.warn("Pods have no cluster DNS: " + trouble);
  trouble_ = std::move(trouble);
  address_ = served ? wanted_ : "";
  if (served) {
    ports_.log.info(address_.empty() ? "the Service kube-dns has endpoints that answer"
                                     : "answering on " + address_);
  } else {
    serve_timer_ = ports_.clock.after(kServeAgain, [this] { serve(); });
  }
}

void Dns::keep_soon() {
  if (!options_.keep || keep_timer_) return;
  keep_timer_ = ports_.clock.after(kKeepAfter, [this] { keep_now(); });
}

void Dns::keep_now() {
  if (!keep_timer_) return;
  keep_timer_.reset();
  Kept kept{wanted_, {}};
  for (const auto& [service, records] : zone_.services()) {
    if (!service.empty()) kept.services.emplace_back(service, records);
  }
  if (!zones_.empty())
    kept.services.emplace_back(kZones, std::make_shared<std::vector<Record>>(zones_));
  options_.keep(std::move(kept));
}

}  // namespace kubus::dns
