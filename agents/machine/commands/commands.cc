#include "agents/machine/interface/commands.h"

#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/settings.h"
#include "agents/machine/state/usual_ports.h"
#include "agents/machine/supervisor/supervisor.h"
#include "schemas/lib/base/duration.h"

namespace kubus::machine::commands {

void declare_setting_options(Options* options, bool only_of_node) {
  declare_settings(options, only_of_node);
}

std::string fixed_options() {
  Settings fixed;
  for (const Setting& s : all_settings()) {
    if (!s.option.empty() && s.change == Setting::Change::kNever) fixed.push_back(&s);
  }
  return option_names(fixed);
}

std::string settings_reference() {
  return settings_as_markdown();
}

uint16_t usual_programs_port() {
  return kUsualProgramsPort;
}

Result<std::optional<bus::Duration>> timeout_in(const OptionValues& options) {
  std::string text = options.text("timeout");
  if (text.empty()) return std::optional<bus::Duration>();
  if (text.find_first_not_of("0123456789") == std::string::npos) text += "s";
  auto time = parse_duration(text);
  if (!time)
    return Error(Code::kBadRequest, "--timeout takes a time such as 30s, not \"" + text + "\"");
  return *time == bus::Duration::zero() ? std::nullopt : time;
}

Result<std::unique_ptr<Session>> open_running(const Layout& layout) {
  auto config = read_config(layout);
  if (!config) return config.error();
  if (config->joined()) {
    return Error(Code::kBadRequest, "this machine is a node of the cluster at " + config->server +
                                        "; run the command on a machine of its control plane");
  }
  if (Status s = check_not_removed(layout); !s) return s.error();
  if (lock_owner(layout.lock()) == 0) {
    return Error(Code::kUnavailable,
                 "the cluster in " + layout.dir + " is not running; `kubus up` starts it");
  }
  return Session::open(layout);
}

Result<std::unique_ptr<Session>> open_session(const Command& call) {
  auto session = open_running(layout_of(call.options.text("state")));
  if (session) (*session)->ask_for_kinds();
  return session;
}

}  // namespace kubus::machine::commands
