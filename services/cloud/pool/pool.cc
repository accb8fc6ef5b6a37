#include "services/cloud/pool/pool.h"

#include <algorithm>
#include <boost/json.hpp>

#include "schemas/core/v1/node_generated.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/cloud/pool/address.h"

namespace kubus::cloud {
namespace {

namespace json = boost::json;

std::string requested_address(const Object& service) {
  const auto* spec = service.as<core::v1::Service>()->spec();
  return spec ? string_of(spec->load_balancer_ip()) : "";
}

// "" also if the request is for the other family.
std::string requested_address(const Object& service, ip::Family family) {
  std::string text = requested_address(service);
  return ip::family_of(text) == family ? text : "";
}

// The address in the status, which the Service had before a restore or a change of the range.
std::string earlier_address(const Object& service, ip::Family family) {
  const auto* status = service.as<core::v1::Service>()->status();
  const auto* balancer = status ? status->load_balancer() : nullptr;
  const auto* all = balancer ? balancer->ingress() : nullptr;
  if (!all) return "";
  for (const auto* entry : *all) {
    if (ip::family_of(text_of(entry->ip())) == family) return string_of(entry->ip());
  }
  return "";
}

std::set<std::string> node_addresses(const kit::Informer& nodes) {
  std::set<std::string> out;
  for (const auto& [key, node] : nodes.all()) {
    const auto* status = node.as<core::v1::Node>()->status();
    for (const auto* entry : Elements(get(status, &core::v1::NodeStatus::addresses)))
      out.insert(string_of(entry->address()));
  }
  return out;
}

bool is_gateway(const Object& owner) {
  return owner.kind().builtin_resource() == "gateways";
}

std::string field_of_request(const Object& owner) {
  return is_gateway(owner) ? "spec.addresses: " : "spec.loadBalancerIP: ";
}

Error not_available(const Object& owner, const std::string& requested) {
  return Error(Code::kInvalid, field_of_request(owner) + requested +
                                   " isn't available in the cluster's load balancer range");
}

std::string owner_in_words(const Object& address) {
  if (!address) return "another Service or Gateway";
  const AddressSpec spec = spec_of(address);
  return (spec.of_gateway ? "Gateway " : "Service ") + std::string(spec.owner);
}

}  // namespace

Pool::Pool(Shared& shared, kit::Informer& addresses, std::vector<ip::Range> ranges)
    : shared_(shared), addresses_(addresses), ranges_(std::move(ranges)) {
  addresses_.on_change([this](const kit::Informer::Change& c) {
    const Object& any = c.now ? c.now : c.before;
    if (any) taken_.erase(std::string(any.name()));
  });
}

std::set<std::string> Pool::addresses_of(std::string_view uid) const {
  std::set<std::string> out;
  for (const auto& [address, owner] : taken_) {
    if (owner == uid) out.insert(address);
  }
  for (const auto& [key, address] : addresses_.all()) {
    if (spec_of(address).uid == uid) out.insert(key.second);
  }
  return out;
}

// Leaves out the families that the range lacks.
std::vector<Pool::Slot> Pool::slots_of(const Object& service) const {
  const auto* spec = service.as<core::v1::Service>()->spec();
  std::vector<std::string> names = strings_of(spec ? spec->ip_families() : nullptr);
  if (names.empty()) names.emplace_back("IPv4");
  std::vector<Slot> out;
  for (const std::string& name : names) {
    ip::Family family = ip::family_named(name);
    if (std::ranges::count(ranges_, family, &ip::Range::family) > 0)
      out.push_back({family, requested_address(service, family), earlier_address(service, family)});
  }
  return out;
}

std::string Pool::describe(const Object& service) {
  std::string out = "requested " + requested_address(service);
  for (const Slot& slot : slots_of(service)) out.append(" ").append(ip::name_of(slot.family));
  out += ", has";
  for (const std::string& address : addresses_of(service.uid())) out += " " + address;
  return out;
}

bool Pool::is_usable(const ip::Address& address) const {
  bool in_range = std::any_of(ranges_.begin(), ranges_.end(),
                              [&](const ip::Range& r) { return r.contains(address); });
  // Some devices don't route to the first and last address of what was a class C network.
  // The first address of an IPv6 network stands for its routers.
  auto last_byte = static_cast<uint8_t>(address.number);
  bool special = address.family == ip::Family::kV4 ? last_byte == 0 || last_byte == 0xFF
                                                   : static_cast<uint64_t>(address.number) == 0;
  return in_range && !special && !node_addresses(shared_.nodes).contains(ip::text_of(address));
}

bool Pool::is_free(const ip::Address& address) const {
  std::string text = ip::text_of(address);
  return !taken_.contains(text) && !addresses_.find("", text) && is_usable(address);
}

Result<std::string> Pool::choose(const Object& owner, const Slot& slot) const {
  std::string wanted = slot.requested;
  if (!wanted.empty()) {
    auto address = ip::parse_address(wanted);
    if (!address || !is_usable(*address)) return not_available(owner, wanted);
    wanted = ip::text_of(*address);
    if (is_free(*address)) return wanted;
    return Error(Code::kConflict, field_of_request(owner) + wanted + " belongs to " +
                                      owner_in_words(addresses_.find("", wanted)));
  }
  auto earlier = ip::parse_address(slot.earlier);
  if (earlier && is_free(*earlier)) return ip::text_of(*earlier);
  for (const ip::Range& range : ranges_) {
    if (range.family() != slot.family) continue;
    for (ip::Address address = range.first; range.contains(address); address = address + 1) {
      if (is_free(address)) return ip::text_of(address);
    }
  }
  return Error(Code::kUnavailable, "no address is left in the cluster's load balancer range");
}

// Puts the owner's addresses into the slots, and releases those that fit none.
void Pool::keep_fitting(const Object& owner, std::vector<Slot>* slots) {
  for (const std::string& address : addresses_of(owner.uid())) {
    ip::Address held = ip::parse_address(address).value_or(ip::Address());
    auto slot = std::ranges::find(*slots, held.family, &Slot::family);
    bool fits = slot != slots->end() && is_usable(held) &&
                (slot->requested.empty() || ip::parse_address(slot->requested) == held);
    if (fits && slot->address.empty()) {
      slot->address = address;
    } else {
      remove(address, [](const Status&) {});  // if it fails, describe() still shows the address
    }
  }
}

gateways::AddressRange Pool::range() const {
  return {ranges_, node_addresses(shared_.nodes)};
}

void Pool::ensure_for_gateway(const Object& gateway, Ensured done) {
  std::vector<Slot> slots{{ip::Family::kV4, gateways::requested_address(gateway, range()), ""}};
  const auto* status = gateway.as<gateway::v1::Gateway>()->status();
  for (const auto* entry : Elements(get(status, &gateway::v1::GatewayStatus::addresses)))
    slots[0].earlier = ip::canonical(text_of(entry->value()), ip::Family::kV4);
  keep_fitting(gateway, &slots);
  fill(gateway, std::move(slots), std::move(done));
}

void Pool::ensure(const Object& service, Ensured done) {
  std::vector<Slot> slots = slots_of(service);
  keep_fitting(service, &slots);
  if (slots.empty())
    return done(Error(
        Code::kUnavailable,
        "spec.ipFamilies: the cluster's load balancer range has no addresses of this family"));
  std::string wanted = requested_address(service);
  if (!wanted.empty() && std::ranges::count(slots, ip::family_of(wanted), &Slot::family) == 0)
    return done(not_available(service, wanted));
  fill(service, std::move(slots), std::move(done));
}

// Creates the missing addresses, one after the other.
void Pool::fill(const Object& owner, std::vector<Slot> slots, Ensured done) {
  json::array ingress;
  size_t next = 0;
  for (; next < slots.size() && !slots[next].address.empty(); ++next)
    ingress.push_back(json::object{{"ip", slots[next].address}});
  if (next == slots.size()) return done(std::move(ingress));
  auto address = choose(owner, slots[next]);
  if (!address) return done(address.error());
  taken_[*address] = owner.uid();
  const std::string field = is_gateway(owner) ? "gateway" : "service";
  json::value object{{"metadata", {{"name", *address}}},
                     {"spec", {{field, key_of(owner)}, {field + "UID", owner.uid()}}}};
  shared_.client.create(
      *addresses_.options().kind, "", object, {.fence = shared_.fence},
      lifetime_.bind([this, owner, slots, next, address = *address,
                      done = std::move(done)](const Result<Object>& created) mutable {
        if (created) {
          slots[next].address = address;
          return fill(owner, slots, done);
        }
        bool exists = created.error().code == Code::kAlreadyExists;
        if (!exists) taken_.erase(address);
        if (!exists || !slots[next].requested.empty()) return done(created.error());
        taken_[address] = "";  // the cache will show whose it is
        fill(owner, slots, done);
      }));
}

void Pool::remove(const Object& service, std::function<void(Status)> done) {
  struct Removals {
    size_t open = 1;
    Status status;
    std::function<void(Status)> done;
    void finish(const Status& s) {
      if (!s) status = s;
      if (--open == 0) done(status);
    }
  };
  auto all = std::make_shared<Removals>();
  all->done = std::move(done);
  for (const std::string& address : addresses_of(service.uid())) {
    ++all->open;
    remove(address, [all](const Status& s) { all->finish(s); });
  }
  all->finish({});
}

void Pool::remove(const std::string& address, std::function<void(Status)> done) {
  Object present = addresses_.find("", address);
  kit::WriteOptions options{.fence = shared_.fence};
  if (present) options.uid = present.uid();
  shared_.client.remove({addresses_.options().kind, "", address}, {}, std::move(options),
                        [done = std::move(done)](const Status& s) {
                          bool gone = !s && s.error().code == Code::kNotFound;
                          done(gone ? Status() : s);
                        });
}

}  // namespace kubus::cloud
