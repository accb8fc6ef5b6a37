#include "agents/proxy/policy/holders.h"

namespace kubus::proxy {

AddressHolders::AddressHolders(const StoredPods& stored, const pod_network::AddressedPods& recorded,
                               bool has_policies) {
  std::map<std::string_view, const StoredPod*> of_uid;
  for (const auto& [name, pod] : stored) {
    of_uid[pod.uid] = &pod;
    auto record = recorded.find(pod.uid);
    if (record != recorded.end() && !record->second.addresses.empty()) continue;
    if (pod.addresses.empty()) starting_.push_back({"", pod.isolation});
    for (const ip::Address& address : pod.addresses) {
      auto [holder, fresh] = holders_.try_emplace(address, pod);
      // The address of a terminating Pod may already belong to another one.
      if (!fresh && holder->second.terminating) holder->second = pod;
    }
  }
  for (const auto& [uid, record] : recorded) {
    StoredPod unknown{.uid = uid};
    if (has_policies || record.selected || record.confined)
      unknown.isolation = {Allowed(), Allowed()};
    auto pod = of_uid.find(uid);
    for (const ip::Address& address : record.addresses)
      holders_[address] = pod == of_uid.end() ? unknown : *pod->second;
  }
}

std::vector<LocalPod> AddressHolders::pods(ip::Family family) const {
  std::vector<LocalPod> out = starting_;
  for (const auto& [address, pod] : holders_) {
    if (address.family == family) out.push_back({ip::text_of(address), pod.isolation});
  }
  return out;
}

pod_network::AddressedPods AddressHolders::by_uid() const {
  pod_network::AddressedPods out;
  for (const auto& [address, pod] : holders_) {
    out[pod.uid].addresses.push_back(address);
    out[pod.uid].selected = pod.isolation.is_selected();
    out[pod.uid].confined = pod.isolation.confined.has_value();
  }
  return out;
}

}  // namespace kubus::proxy
