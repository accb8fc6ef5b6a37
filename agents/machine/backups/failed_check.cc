#include "agents/machine/backups/failed_check.h"

#include <algorithm>

#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"

namespace kubus::machine {

// "Load(<data/0624bc5453>, 249, 252) returned error, retrying after …"
void FailedCheck::add(std::string_view line) {
  constexpr size_t kNameDigits = 10, kMaxFiles = 8;
  constexpr std::string_view kDiskFull = "no space left on device";  // Go's text for ENOSPC
  is_disturbed_ |= has_phrase(line, kDiskFull);
  if (!line.starts_with("Load(<") || unloaded_.size() >= kMaxFiles) return;
  if (take_until(&line, '/').ends_with("config")) {
    unloaded_.emplace("config");
  } else if (std::string_view name = take_until(&line, '>'); is_hex(name, kNameDigits)) {
    unloaded_.emplace(name);
  }
}

void FailedCheck::set_exit_code(int code) {
  constexpr int kGoPanic = 2, kSignal = 128;
  is_disturbed_ |= code == kGoPanic || code > kSignal;
}

// restic doesn't always name the configuration or a key that it can't read.
std::vector<std::string> FailedCheck::filters() const {
  std::vector<std::string> out{"--include=config", "--include=/keys/*"};
  for (const std::string& name : unloaded_) out.push_back("--include=" + name + "*");
  return out;
}

bool FailedCheck::shows_damage(const std::vector<std::string>& sums) const {
  if (unloaded_.empty()) return !is_disturbed_;
  auto is_sound = [&](const std::string& start) {
    return std::ranges::any_of(sums, [&](std::string_view line) {
      std::string_view sum = take_until(&line, ' '),
                       name = line.substr(line.find_last_of("/ ") + 1);
      return name.starts_with(start) && (name == sum || name == "config");
    });
  };
  return !std::ranges::all_of(unloaded_, is_sound);
}

}  // namespace kubus::machine
