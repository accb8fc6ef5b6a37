#include "agents/kubelet/network/address_keeper.h"

#include <algorithm>

#include "services/common/host/os/files.h"
#include "services/common/kinds/pods/pods.h"

namespace kubus::kubelet {
namespace {

Status write_addresses(const std::string& state_dir, const std::string& text) {
  Status written = kubus::write_file(state_dir + pod_network::kPodAddressesFile, text, kSecretMode);
  return written ? sync_directory(state_dir) : written;
}

}  // namespace

std::vector<ip::Address> sorted_addresses(const std::vector<std::string>& texts) {
  std::vector<ip::Address> out;
  for (const std::string& text : texts) {
    if (auto address = ip::parse_address(text)) out.push_back(*address);
  }
  std::ranges::sort(out);
  return out;
}

AddressKeeper::AddressKeeper(bus::Ports ports, const std::string& state_dir,
                             const std::vector<Object>& last_known)
    : state_dir_(state_dir), writes_(ports, "addresses") {
  if (auto kept = pod_network::decode_addressed_pods(
          read_or_empty(state_dir + pod_network::kPodAddressesFile))) {
    pods_ = *std::move(kept);
    return;
  }
  for (const Object& pod : last_known) {
    std::vector<ip::Address> addresses = sorted_addresses(
        {pods::address_of(pod, ip::Family::kV4), pods::address_of(pod, ip::Family::kV6)});
    if (!addresses.empty()) pods_[std::string(pod.uid())].addresses = std::move(addresses);
  }
  if (pods_.empty()) return;
  // The file must exist before the first sandbox starts.
  if (Status s = write_addresses(state_dir, pod_network::encode_addressed_pods(pods_)); !s)
    ports.log.error(s.error().message);
}

void AddressKeeper::set(const std::string& uid, const pod_network::AddressedPod& pod) {
  if (auto kept = pods_.find(uid); kept != pods_.end() && kept->second == pod) return;
  for (auto& [other, record] : pods_) {
    for (const ip::Address& address : pod.addresses) std::erase(record.addresses, address);
  }
  pods_[uid] = pod;
  write_in_background();
}

void AddressKeeper::erase(const std::string& uid) {
  if (pods_.erase(uid) > 0) write_in_background();
}

void AddressKeeper::write_in_background() {
  writes_.run([dir = state_dir_, text = pod_network::encode_addressed_pods(pods_)] {
    return write_addresses(dir, text);
  });
}

}  // namespace kubus::kubelet
