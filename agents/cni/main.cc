// kubus-cni: the usual calls of the CNI plugins "loopback", "bridge", "host-local" and "portmap",
// by the name that it is started with. It passes all other calls to the standard plugin of that
// name.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <net/if.h>
#include <unistd.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <optional>

#include "agents/cni/addresses.h"
#include "agents/cni/bridge_settings.h"
#include "agents/cni/docker_resolver.h"
#include "agents/cni/links.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::cni {
namespace {

namespace json = boost::json;

std::string variable(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

// The runtime passes "NAME=VALUE;NAME=VALUE".
std::string pod_argument(std::string_view name) {
  for (const std::string& argument : split(variable("CNI_ARGS"), ';')) {
    std::string_view value = argument;
    if (take_until(&value, '=') == name) return std::string(value);
  }
  return "";
}

struct Call {
  bool adds = false;  // otherwise it deletes
  json::object config;
  std::string kubelet_state;
  AddressOwner owner{variable("CNI_CONTAINERID"), variable("CNI_IFNAME"),
                     pod_argument("K8S_POD_UID")};
  std::string network_namespace = variable("CNI_NETNS");
};

// The result of a call. That of a deletion is empty.
using Answer = Result<json::object>;

Answer answer_of(const Status& status, json::object result = {}) {
  return status ? Answer(std::move(result)) : Answer(status.error());
}

Answer run_loopback(const Call& call) {
  if (!call.adds) return json::object();  // the namespace ends next
  json::array interfaces;
  interfaces.push_back(json::object{{"name", "lo"}, {"sandbox", call.network_namespace}});
  return answer_of(
      bring_up_loopback(call.network_namespace),
      {{"cniVersion", text_in(call.config, "cniVersion")}, {"interfaces", interfaces}});
}

Result<std::vector<ip::Address>> reserve(const Call& call, const AddressSettings& settings) {
  pod_network::AddressedPods recorded;
  for (const std::string& file :
       {call.kubelet_state + pod_network::kPodAddressesFile,
        pod_network::fenced_pods_file(string_in(call.config, "bridge"))}) {
    if (auto listed = pod_network::decode_addressed_pods(read_or_empty(file)))
      recorded.merge(*listed);
  }
  return reserve_addresses(settings.folder, settings.subnets, call.owner, recorded);
}

json::object address_result(const ip::Address& address, const ip::Range& subnet) {
  return {{"version", address.family == ip::Family::kV4 ? "4" : "6"},
          {"address", fmt::format("{}/{}", ip::text_of(address), ip::bits_of(subnet))},
          {"gateway", ip::text_of(subnet.first + 1)}};
}

// The standard plugin "bridge" calls this one.
Answer run_host_local(const Call& call, const AddressSettings& settings) {
  if (!call.adds) return answer_of(release_addresses(settings.folder, call.owner));
  auto reserved = reserve(call, settings);
  if (!reserved) return reserved.error();
  json::array addresses;
  for (size_t i = 0; i < reserved->size(); ++i)
    addresses.push_back(address_result((*reserved)[i], settings.subnets[i]));
  return json::object{{"cniVersion", "0.4.0"},
                      {"ips", addresses},
                      {"routes", array_in(object_in(call.config, "ipam"), "routes")}};
}

// An address is reserved only after the bridge was created. So without the bridge, all
// reservations are left from before the boot.
Status release_leftovers(const Call& call, const AddressSettings& settings) {
  auto lacks_bridge = [&] {
    return ::if_nametoindex(string_in(call.config, "bridge").c_str()) == 0 && errno == ENODEV;
  };
  return lacks_bridge() ? release_all_addresses(settings.folder, lacks_bridge) : Status();
}

json::object bridge_result(const Call& call, const BridgeSettings& settings, const PodLink& link,
                           const ip::Address& address) {
  auto mac = [](const LinkEnd& end) { return fmt::format("{:02x}", fmt::join(end.mac, ":")); };
  json::array interfaces, addresses;
  interfaces.push_back(json::object{{"name", settings.bridge}});
  interfaces.push_back(json::object{{"name", link.on_bridge.name}, {"mac", mac(link.on_bridge)}});
  interfaces.push_back(json::object{
      {"name", link.in_pod.name}, {"mac", mac(link.in_pod)}, {"sandbox", call.network_namespace}});
  json::object own = address_result(address, settings.subnet);
  own["interface"] = interfaces.size() - 1;
  addresses.push_back(std::move(own));
  return {{"cniVersion", "0.4.0"},
          {"interfaces", interfaces},
          {"ips", addresses},
          {"routes", array_in(object_in(call.config, "ipam"), "routes")}};
}

// The address stays reserved for as long as an interface may have it.
Status remove_from_bridge(const Call& call, const BridgeSettings& settings) {
  if (Status s = disconnect_pod(call.owner.interface, call.network_namespace); !s) return s;
  return release_addresses(settings.address_folder, call.owner);
}

Answer add_to_bridge(const Call& call, const BridgeSettings& settings) {
  auto reserved = reserve(call, {settings.address_folder, {settings.subnet}});
  if (!reserved) return reserved.error();
  auto link = choose_link(call.owner.interface, reserved->front());
  Status connected = link ? connect_pod(settings, *link, reserved->front(), call.network_namespace)
                          : Status(link.error());
  if (connected) return bridge_result(call, settings, *link, reserved->front());
  (void)remove_from_bridge(call, settings);
  return connected.error();
}

// A failure doesn't stop the Pod, whose /etc/resolv.conf still works. The runtime logs the message.
void add_resolver(const Call& call) {
  for (const json::value& entry : array_in(object_in(call.config, "prevResult"), "ips")) {
    std::string_view range = text_in(entry.as_object(), "address");
    auto address = ip::parse_address(take_until(&range, '/'));
    if (!address || address->family != ip::Family::kV4) continue;
    ConnectedPod pod{pod_argument("K8S_POD_UID"), pod_argument("K8S_POD_NAMESPACE"),
                     call.network_namespace, *address};
    if (Status s = set_up_docker_resolver(call.kubelet_state, pod); !s)
      fmt::print(stderr, "Pod {} lacks Docker's DNS address: {}\n", pod.uid, s.error().message);
  }
}

// containerd caches the result for each sandbox in a file, which a power cut or a full disk can
// tear. Older versions then fail each deletion before they call "bridge", but after they have
// called "loopback". A deletion doesn't need the file.
void remove_torn_result(const std::filesystem::path& containerd, const std::string& sandbox) {
  boost::system::error_code code;
  json::value network =
      json::parse(read_or_empty(containerd / "cni/10-containerd-net.conflist"), code);
  if (!network.is_object()) return;
  std::string path = fmt::format("/var/lib/cni/results/{}-{}-eth0",
                                 text_in(network.get_object(), "name"), sandbox);
  auto cached = read_file(path);
  if (cached && !json::parse(*cached, code).is_object()) ::unlink(path.c_str());
}

// Returns nullopt, before any change for this Pod, if the call needs the standard plugin.
std::optional<Answer> try_call(const std::string& plugin, const Call& call) {
  if (plugin == "loopback" && !call.config.contains("prevResult")) return run_loopback(call);
  if (plugin == "portmap" &&
      array_in(object_in(call.config, "runtimeConfig"), "portMappings").empty())
    return call.adds ? object_in(call.config, "prevResult") : json::object();
  auto addresses = usual_address_settings(call.config);
  if (addresses && plugin == "host-local") return run_host_local(call, *addresses);
  if (!addresses || plugin != "bridge") return std::nullopt;
  if (Status s = release_leftovers(call, *addresses); !s) return Answer(s.error());
  auto settings = usual_bridge_settings(call.config);
  if (!settings) return std::nullopt;
  if (!call.adds) return answer_of(remove_from_bridge(call, *settings));
  if (!is_bridge_ready(*settings)) return std::nullopt;  // the first Pod creates it
  return add_to_bridge(call, *settings);
}

int print_answer(const Answer& answer) {
  constexpr int kOtherError = 999;  // as the standard plugins number it
  json::object out =
      answer ? *answer : json::object{{"code", kOtherError}, {"msg", answer.error().message}};
  if (!out.empty()) fmt::print("{}\n", json::serialize(out));
  return answer ? 0 : 1;
}

std::string read_standard_input() {
  std::string text;
  std::array<char, 4096> piece{};
  while (size_t count = std::fread(piece.data(), 1, piece.size(), stdin))
    text.append(piece.data(), count);
  return text;
}

int run_plugin(const std::filesystem::path& own) {
  std::string command = variable("CNI_COMMAND");
  if (command.empty()) {
    fmt::print(stderr, "kubus-cni connects Pods to the node's network. containerd starts it.\n");
    return 2;
  }
  std::string input = read_standard_input();
  boost::system::error_code code;
  json::value config = json::parse(input, code);
  if (config.is_object() && (command == "ADD" || command == "DEL")) {
    // This program is STATE/containerd/plugins/NAME.
    const std::filesystem::path containerd = own.parent_path().parent_path();
    Call call{.adds = command == "ADD",
              .config = std::move(config.get_object()),
              .kubelet_state = containerd.parent_path() / "kubelet"};
    if (!call.adds && own.filename() == "loopback")
      remove_torn_result(containerd, call.owner.sandbox);
    if (call.adds && own.filename() == "portmap") add_resolver(call);
    if (auto answer = try_call(own.filename(), call)) return print_answer(*answer);
  }
  auto ended =
      run_program({own.parent_path() / "standard" / own.filename()}, Capture::kNothing, input);
  if (!ended) return print_answer(ended.error());
  return ended->succeeded() ? 0 : 1;
}

}  // namespace
}  // namespace kubus::cni

int main(int /*argc*/, char** argv) {
  return kubus::cni::run_plugin(argv[0]);
}
