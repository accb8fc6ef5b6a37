#include "agents/machine/containerd/oci_runtimes.h"

#include <array>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/system/cgroups.h"

namespace kubus::agents {
namespace {

using RuntimeRelease = std::array<int, 3>;

// Returns zeros for an unknown form. All three programs name their release in the third word:
// "crun version 1.8.1", "containerd github.com/containerd/containerd/v2 v2.1.4 …".
RuntimeRelease runtime_release(std::string_view version) {
  std::vector<std::string_view> words = split_text(take_until(&version, '\n'), ' ');
  std::string_view rest = words.size() > 2 ? trimmed(words[2], "v") : "";
  RuntimeRelease release{};
  for (int& number : release) number = leading_integer<int>(take_until(&rest, '.'));
  return release;
}

std::string version_output(const char* name) {
  auto output = output_of_program({find_program(name), "--version"});
  return output ? *output : "";
}

}  // namespace

RuntimeFacts read_runtime_facts(const std::string& root) {
  std::string second_hierarchy = read_or_empty(root + kCgroups + "/unified/cgroup.controllers");
  return {.runc = version_output("runc"),
          .crun = version_output("crun"),
          .containerd = version_output("containerd"),
          .split_cgroups = !second_hierarchy.empty()};
}

bool is_crun_old() {
  return runtime_release(version_output("crun")) < RuntimeRelease{1, 21, 0};
}

bool runc_lacks_fixes(std::string_view version) {
  RuntimeRelease release = runtime_release(version);
  if (!version.starts_with("runc version ") || release[0] == 0) return false;
  return release < RuntimeRelease{1, 2, 8} ||
         (release >= RuntimeRelease{1, 3, 0} && release < RuntimeRelease{1, 3, 3});
}

Status check_crun(const RuntimeFacts& facts) {
  // Debian 12 has the oldest crun that was tested. Before kTakesAnySpec, crun refuses the version
  // of the OCI specification that containerd writes from 1.7 on. kFixed has the fixes for hostile
  // links in /proc and /dev, which the releases of runc after November 2025 also have.
  constexpr RuntimeRelease kOldest{1, 8, 1}, kTakesAnySpec{1, 14, 3}, kFixed{1, 28, 0};
  auto because = [](const char* reason) { return Error(Code::kUnavailable, reason); };
  if (facts.crun.empty()) return because("crun isn't installed");
  if (facts.split_cgroups) return because("crun refuses cgroups that are split between v1 and v2");
  RuntimeRelease crun = runtime_release(facts.crun);
  bool new_spec = runtime_release(facts.containerd) >= RuntimeRelease{1, 7, 0};
  if (crun < (new_spec ? kTakesAnySpec : kOldest))
    return because("crun is too old for this containerd");
  if (crun < kFixed && !runc_lacks_fixes(facts.runc))
    return because("crun before 1.28 lacks security fixes that this runc has");
  return {};
}

}  // namespace kubus::agents
