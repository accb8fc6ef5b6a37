#include "agents/machine/state/cloud_settings.h"

#include <boost/json.hpp>

#include "agents/machine/state/ranges.h"
#include "schemas/lib/base/range_list.h"
#include "services/common/os/files.h"

namespace kubus::machine {
namespace {

constexpr const char* kNameCharacters = "abcdefghijklmnopqrstuvwxyz0123456789-";

std::string path_of_cloud(const Layout& layout) {
  return layout.dir + "/cloud.json";
}

constexpr const char *kRangeOption = "load-balancer-range", *kProvider = "cloud-provider";

Error wrong_value(const char* option, const std::string& why) {
  return Error(Code::kBadRequest, std::string("--") + option + " " + why);
}

Status check_range(const std::string& text, const ClusterConfig& config) {
  auto ranges = ip::parse_range_list(text);
  if (!ranges)
    return wrong_value(
        kRangeOption,
        "takes FIRST-LAST or a CIDR, such as 10.0.0.200-10.0.0.220, not \"" + text + "\"");
  for (const std::string& other : {config.pod_cidr, config.service_cidr}) {
    if (overlap(text, other))
      return wrong_value(kRangeOption, text + " overlaps " + other +
                                           ", which this cluster uses for Pods or Services");
  }
  if (ranges->back().family() == ip::Family::kV6 && !is_dual_stack(config.service_cidr))
    return wrong_value(kRangeOption, "has IPv6 addresses, which need a dual-stack cluster");
  return {};
}

}  // namespace

void declare_cloud_settings(Options* options) {
  options->text(kRangeOption, "RANGE",
                "Addresses of the local network for Services of type LoadBalancer, as FIRST-LAST "
                "or a CIDR; several are separated by commas. off: none");
  options->text(kProvider, "NAME",
                "Name of the program on the bus that knows the machines of this cluster and "
                "creates load balancers and volumes. off: none");
}

Result<CloudSettings> requested_cloud_settings(const OptionValues& options,
                                               const ClusterConfig& config, const Layout& layout) {
  auto settings = read_cloud_settings(layout);
  if (!settings) return settings;
  auto take = [&](const char* option, std::string* to) {
    if (options.given(option)) *to = options.text(option) == "off" ? "" : options.text(option);
  };
  take(kRangeOption, &settings->load_balancer_range);
  take(kProvider, &settings->provider);
  if (!settings->load_balancer_range.empty()) {
    if (Status s = check_range(settings->load_balancer_range, config); !s) return s.error();
  }
  if (settings->provider.find_first_not_of(kNameCharacters) != std::string::npos)
    return wrong_value(kProvider, "takes lower case letters, digits and -");
  if (options.given(kProvider) && (settings->provider == "local" || settings->provider == "nfs"))
    return wrong_value(kProvider, settings->provider + " is built in and needs no option");
  return settings;
}

Result<CloudSettings> read_cloud_settings(const Layout& layout) {
  CloudSettings out;
  if (!exists(path_of_cloud(layout))) return out;
  auto text = read_file(path_of_cloud(layout));
  if (!text) return text.error();
  boost::system::error_code code;
  boost::json::value v = boost::json::parse(*text, code);
  for (auto [field, to] : {std::pair("loadBalancerRange", &out.load_balancer_range),
                           std::pair("provider", &out.provider)}) {
    const boost::json::value* found = v.is_object() ? v.get_object().if_contains(field) : nullptr;
    if (!found || !found->is_string())
      return Error(Code::kBadRequest, path_of_cloud(layout) + ": " + field + " must be a string");
    *to = found->get_string();
  }
  return out;
}

Status write_cloud_settings(const Layout& layout, const CloudSettings& settings) {
  return write_file(path_of_cloud(layout), boost::json::serialize(boost::json::object{
                                               {"loadBalancerRange", settings.load_balancer_range},
                                               {"provider", settings.provider}}) +
                                               "\n");
}

}  // namespace kubus::machine
