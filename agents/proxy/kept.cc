#include "agents/proxy/kept.h"

#include <filesystem>

#include "agents/proxy/nft/table.h"
#include "services/common/host/node/synced_kept_file.h"
#include "services/common/host/os/files.h"

namespace kubus::proxy {
namespace {

constexpr const char* kFrontendsFile = "/frontends";
constexpr uintmax_t kMaxFrontendsBytes = 256 << 20;

std::string file_in(const std::string& state_dir, Mode mode) {
  return state_dir + "/rules." + (mode == Mode::kNftables ? "nft" : std::string(name_of(mode)));
}

// The name of the table that these commands write; "" if they aren't a copy of one.
std::string table_in(const std::string& rules) {
  constexpr std::string_view kStart = "add table ip ";
  if (!rules.starts_with(kStart)) return "";
  return rules.substr(kStart.size(), rules.find('\n') - kStart.size());
}

}  // namespace

Status keep(const std::string& state_dir, Mode mode, const std::string& rules) {
  std::error_code code;
  std::filesystem::create_directories(state_dir, code);
  return write_file(file_in(state_dir, mode), rules);
}

Status restore(const std::string& state_dir, Mode mode, const std::string& name,
               const std::string& former) {
  // A later return to another mode must not bring back the endpoints of today.
  for (Mode other : kModes) {
    std::error_code code;
    if (other != mode) std::filesystem::remove(file_in(state_dir, other), code);
  }
  std::string rules = read_or_empty(file_in(state_dir, mode));
  if (mode == Mode::kNftables) {
    std::string kept = table_in(rules);
    rules = kept.empty() ? "" : renamed(rules, kept, name);
  }
  Status restored;
  if (!rules.empty() && !has_rules(mode, name)) restored = write_rules(mode, name, rules);
  // Even without a copy: the former table would forward to endpoints of the past forever.
  Status removed = name == former ? Status() : remove_rules(Mode::kNftables, former);
  return restored ? removed : restored;
}

Status keep_frontends(const std::string& state_dir, const FrontendsByService& frontends) {
  return agents::write_synced_kept_file(state_dir + kFrontendsFile, to_text(frontends));
}

FrontendsByService kept_frontends(const std::string& state_dir) {
  return frontends_from_text(
      agents::read_kept_file(state_dir + kFrontendsFile, kMaxFrontendsBytes).value_or(""));
}

}  // namespace kubus::proxy
