#include "services/store/allocator/allocator.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <optional>

#include "schemas/lib/base/range_list.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/node/pod_network/added_ranges.h"
#include "services/common/host/node/pod_range.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/settings/values.h"
#include "services/store/allocator/each_object.h"

namespace kubus::store {

namespace json = boost::json;

namespace {

constexpr uint64_t kReservedAddresses = 16, kMaxReserved = 256;

// nullopt also if the address isn't the first of the range.
std::optional<ip::Range> parse_range(std::string_view text) {
  auto out = ip::parse_range(text);
  bool starts = out && ip::parse_address(text.substr(0, text.find('/'))) == out->first;
  return starts ? out : std::nullopt;
}

std::optional<ip::Range> parse_single(std::string_view text) {
  auto address = ip::parse_address(text);
  return address ? std::optional(ip::Range{*address, *address}) : std::nullopt;
}

}  // namespace

std::string added_pod_ranges(const View& view) {
  static const schema::KindInfo& kNamespaces = schema::builtin_kind("", "namespaces");
  Stored stored = view.find(kNamespaces, "", "kube-system");
  if (!stored) return "";
  return std::string(
      stored.object(kNamespaces).annotation(pod_network::kAddedRangesAnnotation).value_or(""));
}

Result<std::unique_ptr<ClusterAllocator>> ClusterAllocator::make(const Ranges& ranges,
                                                                 bus::Random& random) {
  if (std::string wrong = ip::check_service_ranges(ranges.service_cidr); !wrong.empty())
    return Error(Code::kBadRequest, "the range of services " + wrong);
  if (std::string wrong = ip::check_pod_ranges(ranges.pod_cidr); !wrong.empty())
    return Error(Code::kBadRequest, "the range of pods " + wrong);
  auto services = ip::parse_cluster_ranges(ranges.service_cidr),
       pods = ip::parse_cluster_ranges(ranges.pod_cidr);
  if (!services || !pods || services->v6.has_value() != pods->v6.has_value())
    return Error(Code::kBadRequest, "the ranges of pods and services must have the same families");
  auto ports = settings::parse_port_range(ranges.node_ports);
  if (!ports) return Error(Code::kBadRequest, "the range of node ports " + ports.error().message);
  std::unique_ptr<ClusterAllocator> out(new ClusterAllocator(ranges));
  out->add_services(services->v4, random);
  if (services->v6) out->add_services(*services->v6, random);
  out->pod_ranges_ = *pods;
  out->set_pod_ranges({});
  // Prefers the usual range, or the nearest ports: servers listen below it, clients use those
  // above.
  const settings::PortRange usual = *settings::parse_port_range(settings::kUsualNodePorts);
  uint64_t count = uint64_t{ports->last} - ports->first + 1;
  uint64_t preferred = std::min(count, uint64_t{usual.last} - usual.first + 1);
  uint64_t start = std::clamp<uint64_t>(usual.first, ports->first, ports->last - preferred + 1);
  out->ports_ = {ports->first, count, start - ports->first, {}, random.below(preferred)};
  out->preferred_ports_ = preferred;
  return out;
}

void ClusterAllocator::add_services(const ip::Range& services, bus::Random& random) {
  ip::Family family = services.family();
  // Excludes the network address, and the broadcast address of IPv4. The low addresses are reserved
  // for clients that request a specific one.
  auto count = static_cast<uint64_t>(services.last.number - services.first.number);
  if (family == ip::Family::kV4) --count;
  uint64_t reserved = std::min(std::max(kReservedAddresses, count / 16), kMaxReserved);
  reserved = std::min(reserved, count / 2);
  addresses_[family] = {{1, count, reserved, {}, random.below(count - reserved)}, services, 0};
}

// Leaves all pools empty. The search in each goes on where it was: a released range is reused late.
void ClusterAllocator::set_pod_ranges(std::vector<ip::Range> added) {
  pod_ranges_.added = std::move(added);
  auto before = std::exchange(cidrs_, {});
  for (ip::Family family : ip::kFamilies) {
    for (const ip::Range& range : pod_ranges_.of(family)) {
      auto was = std::ranges::find(before[family], range, &AddressPool::range);
      uint64_t next = was == before[family].end() ? 0 : was->next;
      cidrs_[family].push_back({{0, ip::nodes_in(range), 0, {}, next},
                                range,
                                ip::bits_of(family) - ip::node_bits(family)});
    }
  }
}

uint64_t ClusterAllocator::room_for_nodes() const {
  uint64_t out = UINT64_MAX;
  for (const auto& [family, pools] : cidrs_) {
    uint64_t free = 0;
    for (const AddressPool& pool : pools) free += pool.count - pool.taken.size();
    out = std::min(out, free);
  }
  return out;
}

ip::Range ClusterAllocator::AddressPool::at(uint64_t index) const {
  return ip::network_of(range.first + ((ip::Number{first} + index) << host_bits),
                        ip::bits_of(range.family()) - host_bits);
}

uint64_t ClusterAllocator::AddressPool::index_of(const std::optional<ip::Range>& part) const {
  if (!part || !range.contains(*part)) return count;
  auto offset = static_cast<uint64_t>((part->first.number - range.first.number) >> host_bits);
  return offset >= first && at(offset - first) == *part ? offset - first : count;
}

std::string ClusterAllocator::cluster_ip_range(ip::Family family) const {
  auto pool = addresses_.find(family);
  return pool == addresses_.end() ? "" : ip::cidr_of(pool->second.range);
}

std::string ClusterAllocator::first_cluster_ip() const {
  return ip::text_of(addresses_.at(ip::Family::kV4).at(0).first);
}

std::string ClusterAllocator::dns_cluster_ip() const {
  constexpr uint64_t kTenth = 9;
  const AddressPool& pool = addresses_.at(ip::Family::kV4);
  return pool.taken.contains(kTenth) ? "" : ip::text_of(pool.at(kTenth).first);
}

ClusterAllocator::Outcome ClusterAllocator::claim(Pool* pool, uint64_t index) {
  if (index >= pool->count) return Outcome::kOutOfRange;
  if (!pool->taken.insert(index).second) return Outcome::kTaken;
  undo_.push_back({pool, index, true});
  return Outcome::kOk;
}

ClusterAllocator::Outcome ClusterAllocator::claim_any(Pool* pool, uint64_t* index) {
  if (pool->taken.size() >= pool->count) return Outcome::kExhausted;
  uint64_t free = pool->count - pool->dynamic;
  for (uint64_t i = 0; i < pool->count; ++i) {
    // Starts after the last allocation; uses reserved addresses only when no other is left.
    uint64_t at = i < free ? pool->dynamic + (pool->next + i) % free : i - free;
    if (claim(pool, at) != Outcome::kOk) continue;
    if (i < free) pool->next = (pool->next + i + 1) % free;
    *index = at;
    return Outcome::kOk;
  }
  return Outcome::kExhausted;
}

void ClusterAllocator::release(Pool* pool, uint64_t index) {
  if (pool->taken.erase(index) != 0) undo_.push_back({pool, index, false});
}

void ClusterAllocator::rollback(size_t to) {
  while (undo_.size() > to) {
    Undo last = undo_.back();
    undo_.pop_back();
    if (last.claimed) {
      last.pool->taken.erase(last.index);
    } else {
      last.pool->taken.insert(last.index);
    }
  }
}

ClusterAllocator::Outcome ClusterAllocator::claim_cluster_ip(ip::Family family,
                                                             std::string* address) {
  if (!addresses_.contains(family)) return Outcome::kOutOfRange;
  AddressPool& pool = addresses_.at(family);
  if (!address->empty()) return claim(&pool, pool.index_of(parse_single(*address)));
  uint64_t index = 0;
  Outcome got = claim_any(&pool, &index);
  if (got == Outcome::kOk) *address = ip::text_of(pool.at(index).first);
  return got;
}

void ClusterAllocator::release_cluster_ip(std::string_view address) {
  for (auto& [family, pool] : addresses_) release(&pool, pool.index_of(parse_single(address)));
}

// After the preferred ports come the others, from the highest down.
ClusterAllocator::Outcome ClusterAllocator::claim_any_port(int32_t* port) {
  for (uint64_t i = 0, end = preferred_ports_ + ports_.count; i < end; ++i) {
    uint64_t at =
        i < preferred_ports_ ? ports_.dynamic + (ports_.next + i) % preferred_ports_ : end - 1 - i;
    auto number = static_cast<int32_t>(ports_.first + at);
    if (settings::is_known_port(number) || ranges_.own_ports.contains(ports_.first + at) ||
        claim(&ports_, at) != Outcome::kOk)
      continue;
    ports_.next = (ports_.next + i + 1) % preferred_ports_;
    *port = number;
    return Outcome::kOk;
  }
  return Outcome::kExhausted;
}

ClusterAllocator::Outcome ClusterAllocator::claim_node_port(int32_t* port) {
  if (*port == 0) return claim_any_port(port);
  if (*port < static_cast<int64_t>(ports_.first)) return Outcome::kOutOfRange;
  if (ranges_.own_ports.contains(static_cast<uint64_t>(*port))) return Outcome::kTaken;
  return claim(&ports_, static_cast<uint64_t>(*port) - ports_.first);
}

void ClusterAllocator::release_node_port(int32_t port) {
  if (port >= static_cast<int64_t>(ports_.first))
    release(&ports_, static_cast<uint64_t>(port) - ports_.first);
}

ClusterAllocator::Outcome ClusterAllocator::claim_pod_cidr(ip::Family family, std::string* cidr) {
  if (!cidrs_.contains(family)) return Outcome::kOutOfRange;
  bool any = cidr->empty();
  for (AddressPool& pool : cidrs_.at(family)) {
    uint64_t index = any ? 0 : pool.index_of(parse_range(*cidr));
    if (!any && index < pool.count) return claim(&pool, index);
    if (!any || claim_any(&pool, &index) != Outcome::kOk) continue;
    *cidr = ip::cidr_of(pool.at(index));
    return Outcome::kOk;
  }
  return any ? Outcome::kExhausted : Outcome::kOutOfRange;
}

void ClusterAllocator::release_pod_cidr(std::string_view cidr) {
  for (auto& [family, pools] : cidrs_) {
    for (AddressPool& pool : pools) release(&pool, pool.index_of(parse_range(cidr)));
  }
}

void ClusterAllocator::take_service(const Object& service) {
  json::value v = codec::to_value(service.kind(), service.bytes());
  const json::object& spec = kinds::object_in(v.get_object(), "spec");
  for (const json::value& held : kinds::array_in(spec, "clusterIPs")) {
    std::string address(kinds::text_of(held));
    if (!address.empty()) (void)claim_cluster_ip(ip::family_of(address), &address);
  }
  auto take_port = [this](int64_t port) {
    auto p = static_cast<int32_t>(port);
    if (p > 0) (void)claim_node_port(&p);
  };
  for (const json::value& port : kinds::array_in(spec, "ports"))
    take_port(kinds::number_in(kinds::object_of(port), "nodePort"));
  take_port(kinds::number_in(spec, "healthCheckNodePort"));
}

void ClusterAllocator::take_node(const Object& node) {
  for (ip::Family family : ip::kFamilies) {
    auto held = agents::pod_range_of(node, family);
    std::string cidr = held ? ip::cidr_of(*held) : "";
    if (held) (void)claim_pod_cidr(family, &cidr);
  }
}

void ClusterAllocator::rebuild(const View& view) {
  undo_.clear();
  ports_.taken.clear();
  for (auto& [family, pool] : addresses_) pool.taken.clear();
  set_pod_ranges(ip::parse_networks(added_pod_ranges(view)).value_or(std::vector<ip::Range>()));
  each_object(view, schema::builtin_kind("", "services"),
              [&](const Object& o) { take_service(o); });
  each_object(view, schema::builtin_kind("", "nodes"), [&](const Object& o) { take_node(o); });
  undo_.clear();
}

}  // namespace kubus::store
