#include "services/common/host/node/pod_network/pod_addresses.h"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "schemas/lib/base/json_fields.h"

namespace kubus::pod_network {

namespace json = boost::json;

std::string enforced_pods_file(const std::string& cluster_id) {
  return "/run/kubus-policies-" + cluster_id + ".json";
}

std::string fenced_pods_file(const std::string& cluster_id) {
  return "/run/kubus-fenced-" + cluster_id + ".json";
}

std::string encode_addressed_pods(const AddressedPods& pods) {
  json::object out;
  for (const auto& [uid, pod] : pods) {
    json::array addresses;
    for (const ip::Address& address : pod.addresses) addresses.emplace_back(ip::text_of(address));
    out[uid] = json::object{{"addresses", std::move(addresses)}, {"selected", pod.selected}};
    if (pod.confined) out[uid].as_object()["confined"] = true;
  }
  return json::serialize(out);
}

std::optional<AddressedPods> decode_addressed_pods(std::string_view text) {
  boost::system::error_code code;
  json::value all = json::parse(text, code);
  if (!all.is_object()) return std::nullopt;
  AddressedPods out;
  for (const auto& entry : all.get_object()) {
    AddressedPod& pod = out[std::string(entry.key())];
    pod.selected = flag_in(entry.value(), "selected");
    pod.confined = flag_in(entry.value(), "confined");
    for (const json::value& item : array_in(entry.value(), "addresses")) {
      if (!item.is_string()) continue;
      if (auto address = ip::parse_address(std::string_view(item.get_string())))
        pod.addresses.push_back(*address);
    }
  }
  return out;
}

}  // namespace kubus::pod_network
