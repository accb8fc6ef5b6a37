#include "agents/dns/zone/records.h"

#include <arpa/inet.h>

#include <algorithm>

#include "agents/dns/zone/name.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus::dns {
namespace {

// kNone: not an address.
RecordType type_of_address(const std::string& address) {
  unsigned char bytes[16];
  if (::inet_pton(AF_INET, address.c_str(), bytes) == 1) return RecordType::kA;
  return ::inet_pton(AF_INET6, address.c_str(), bytes) == 1 ? RecordType::kAaaa : RecordType::kNone;
}

// The name of an endpoint without a hostname: its address, "10-0-0-7".
std::string label_of_address(std::string address) {
  std::replace_if(
      address.begin(), address.end(), [](char c) { return c == '.' || c == ':'; }, '-');
  // A label must not begin or end with '-'.
  if (address.starts_with('-')) address.insert(0, "0");
  if (address.ends_with('-')) address += '0';
  return address;
}

class ServiceWriter {
 public:
  ServiceWriter(const Object& service, const std::string& domain)
      : spec_(service.as<core::v1::Service>()->spec()),
        name_(std::string(service.name()) + "." + std::string(service.ns()) + ".svc." + domain) {}

  std::vector<Record> run(const std::vector<Object>& slices) {
    if (!spec_) return {};
    bool publishes_all = spec_->publish_not_ready_addresses().value_or(false);
    add(name_, RecordType::kNone, publishes_all ? kPublishesAll : "");
    std::string address = string_of(spec_->cluster_ip());
    if (text_of(spec_->type()) == "ExternalName") {
      write_alias();
    } else {
      bool headless = address == "None";
      if (!headless) write_addresses(address);
      for (const Object& slice : slices)
        write_slice(*slice.as<discovery::v1::EndpointSlice>(), headless);
    }
    std::sort(out_.begin(), out_.end());
    out_.erase(std::unique(out_.begin(), out_.end()), out_.end());
    return std::move(out_);
  }

 private:
  void write_alias() {
    std::string target = to_lower(text_of(spec_->external_name()));
    if (target.ends_with('.')) target.pop_back();
    if (!target.empty()) add(name_, RecordType::kCname, target);
  }

  void write_addresses(const std::string& first) {
    std::vector<std::string> addresses = strings_of(spec_->cluster_ips());
    if (addresses.empty()) addresses = {first};
    for (const std::string& a : addresses) add_address(name_, a, name_);
    if (!spec_->ports()) return;
    for (const auto* port : *spec_->ports())
      add_port(text_of(port->name()), text_of(port->protocol()), port->port().value_or(0), name_);
  }

  // Endpoints have names behind a ClusterIP, too, as with CoreDNS.
  void write_slice(const discovery::v1::EndpointSlice& slice, bool headless) {
    if (!slice.endpoints() || text_of(slice.address_type()) == "FQDN") return;
    for (const auto* e : *slice.endpoints()) {
      bool ready = !e->conditions() || e->conditions()->ready().value_or(true);
      if (!ready || !e->addresses() || e->addresses()->size() == 0) continue;
      std::string address = e->addresses()->Get(0)->str();
      if (type_of_address(address) == RecordType::kNone) continue;
      std::string label = to_lower(text_of(e->hostname()));
      std::string own = (label.empty() ? label_of_address(address) : label) + "." + name_;
      if (!headless) {
        add(own, type_of_address(address), address);
        continue;
      }
      add(name_, type_of_address(address), address);
      add_address(own, address, own);
      if (!slice.ports()) continue;
      for (const auto* port : *slice.ports())
        add_port(text_of(port->name()), text_of(port->protocol()), port->port().value_or(0), own);
    }
  }

  // Adds the address of a name, and the name of the address.
  void add_address(const std::string& name, const std::string& address, const std::string& back) {
    RecordType type = type_of_address(address);
    if (type == RecordType::kNone) return;
    add(name, type, address);
    add(reverse_name(address), RecordType::kPtr, back);
  }

  void add_port(std::string_view port, std::string_view protocol, int number,
                const std::string& target) {
    if (number <= 0 || number > UINT16_MAX) return;
    // As with CoreDNS, the Service's own name lists all ports: peer-finder relies on that.
    add(name_, RecordType::kSrv, target, static_cast<uint16_t>(number));
    if (port.empty()) return;
    std::string transport = to_lower(protocol.empty() ? "TCP" : protocol);
    add("_" + std::string(port) + "._" + transport + "." + name_, RecordType::kSrv, target,
        static_cast<uint16_t>(number));
  }

  void add(std::string name, RecordType type, std::string value, uint16_t port = 0) {
    out_.push_back({std::move(name), type, std::move(value), port});
  }

  const core::v1::ServiceSpec* spec_;
  std::string name_;
  std::vector<Record> out_;
};

}  // namespace

std::vector<Record> records_of(const Object& service, const std::vector<Object>& slices,
                               const std::string& domain) {
  return ServiceWriter(service, domain).run(slices);
}

bool has_endpoints(const std::vector<Object>& slices) {
  for (const Object& slice : slices) {
    const auto* endpoints = slice.as<discovery::v1::EndpointSlice>()->endpoints();
    if (!endpoints) continue;
    for (const auto* e : *endpoints) {
      const auto* c = e->conditions();
      bool ready = !c || c->ready().value_or(true);
      if (ready || (c->serving().value_or(false) && c->terminating().value_or(false))) return true;
    }
  }
  return false;
}

}  // namespace kubus::dns
