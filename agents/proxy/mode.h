// The dataplanes that a node can use, one at a time. `name`: that of the rules' RuleOptions.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <optional>
#include "agents/proxy/dataplane.h"
#include "bus/ports/ports.h"

namespace boost::asio {
class io_context;
}

namespace kubus::proxy {

enum class Mode : uint8_t { kNftables, kIptables, kIpvs };
inline constexpr Mode kModes[] = {Mode::kNftables, Mode::kIptables, Mode::kIpvs};

std::string_view name_of(Mode mode);
// kBadRequest names the modes that exist.
Result<Mode> mode_named(std::string_view name);

struct Adapter {
  std::unique_ptr<Ruleset> rules;
  std::unique_ptr<Dataplane> dataplane;
};
// `ipv6`: for dual stack, which only nftables supports.
Adapter make_adapter(Mode mode, const bus::Ports& ports, boost::asio::io_context& loop,
                     const RuleOptions& options, const std::optional<RuleOptions>& ipv6 = {});

// These block, on the calling thread.
Status write_rules(Mode mode, const std::string& name, const std::string& commands);
Status remove_rules(Mode mode, const std::string& name);
bool has_rules(Mode mode, const std::string& name);

}  // namespace kubus::proxy
