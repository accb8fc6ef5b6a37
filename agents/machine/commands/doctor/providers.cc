#include "agents/machine/commands/doctor/providers.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <chrono>

#include "agents/machine/join/https.h"
#include "agents/machine/state/authentication.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"

namespace kubus::machine::commands {

std::optional<Check> check_providers(const Layout& layout, const ClusterConfig& config) {
  constexpr std::chrono::seconds kTimeout{20};  // more than the gateway waits for a provider
  if (machine::providers_text(config).empty()) return std::nullopt;
  Check out{"single sign-on"};
  auto answer = machine::request_https(
      {layout.pki("ca.crt"), layout.pki("admin.crt"), layout.pki("admin.key"), kTimeout},
      fmt::format("{}:{}", config.address, config.api_port), "/kubus/providers");
  if (!answer || answer->status != 200) {
    std::string why = answer ? fmt::format("status {}", answer->status) : answer.error().message;
    out.problems.push_back({"the gateway doesn't report its providers: " + printable(why),
                            fmt::format("read {}/gateway.log", layout.logs())});
    return out;
  }
  boost::system::error_code ignored;
  boost::json::value state = boost::json::parse(answer->body, ignored);
  if (std::string error = printable(text_in(state, "error")); !error.empty()) {
    out.problems.push_back({"the gateway can't use its settings: " + error,
                            "set them again with `kubus up --restart`"});
  }
  const boost::json::array& providers = array_in(state, "providers");
  for (const boost::json::value& provider : providers) {
    std::string error = printable(text_in(provider, "error"));
    if (error.empty()) continue;
    out.problems.push_back(
        {fmt::format("the gateway can't use {}: {}; {}", printable(text_in(provider, "issuer")),
                     error,
                     number_in(provider, "keys") > 0 ? "it keeps the keys that it has"
                                                     : "all its tokens are refused"),
         "check the provider, and the URL, certificate authority and algorithms in the settings"});
  }
  out.summary = fmt::format("the gateway has the keys of {} provider{}", providers.size(),
                            providers.size() == 1 ? "" : "s");
  return out;
}

}  // namespace kubus::machine::commands
