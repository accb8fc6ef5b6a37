#include "services/common/host/system/distribution.h"

#include <fmt/format.h>

#include <array>
#include <sstream>

#include "services/common/host/os/files.h"

namespace kubus {
namespace {

struct Family {
  std::string_view id, install;
  std::string_view cni_plugins = "cni-plugins", apparmor = "apparmor";
  std::string_view extra_modules = {};  // the package with the kernel's less common modules
  std::string_view update_grub = {};    // applies /etc/default/grub
};

constexpr std::string_view kDebianCni = "containernetworking-plugins";
constexpr auto kFamilies = std::to_array<Family>({
    {"ubuntu", "apt-get install", kDebianCni, "apparmor", "linux-modules-extra-$(uname -r)",
     "update-grub"},
    {"debian", "apt-get install", kDebianCni, "apparmor", "", "update-grub"},
    {"fedora", "dnf install", kDebianCni, "apparmor", "kernel-modules-extra-$(uname -r)"},
    {"suse", "zypper install", "cni-plugins", "apparmor-parser", "kernel-default",
     "grub2-mkconfig -o /boot/grub2/grub.cfg"},
    {"arch", "pacman -S", "cni-plugins", "apparmor", "", "grub-mkconfig -o /boot/grub/grub.cfg"},
    {"alpine", "apk add"},
});

// ID_LIKE lists the closest relative first. An unknown family has no id.
Family family_of(const std::string& root) {
  std::istringstream ids(
      fmt::format("{} {}", os_release_value("ID", root), os_release_value("ID_LIKE", root)));
  for (std::string id; ids >> id;) {
    for (const Family& family : kFamilies) {
      if (family.id == (id == "rhel" ? "fedora" : id)) return family;
    }
  }
  return {};
}

// Returns the kernel's parameter that disables the controller; "" if there is none.
std::string disabling_parameter(std::string_view controller, const std::string& root) {
  constexpr std::string_view kName = "cgroup_disable=";
  std::istringstream words(read_or_empty(root + "/proc/cmdline"));
  for (std::string word; words >> word;) {
    if (!word.starts_with(kName)) continue;
    std::istringstream values(word.substr(kName.size()));
    for (std::string value; std::getline(values, value, ',');) {
      if (value == controller) return word;
    }
  }
  return "";
}

}  // namespace

std::string os_release_value(const std::string& key, const std::string& root) {
  std::string path = root + "/etc/os-release";
  for (const std::string& line : read_lines(exists(path) ? path : root + "/usr/lib/os-release")) {
    if (!line.starts_with(key + "=")) continue;
    std::string value = line.substr(key.size() + 1);
    if (value.size() >= 2 && (value[0] == '"' || value[0] == '\'') && value.back() == value[0])
      value = value.substr(1, value.size() - 2);
    return value;
  }
  return "";
}

std::string how_to_install(std::string_view package, const std::string& root) {
  Family family = family_of(root);
  if (package == kDebianCni) package = family.cni_plugins;
  if (package == "apparmor") package = family.apparmor;
  if (family.id.empty()) return fmt::format("install this system's package of {}", package);
  return fmt::format("run `{} {}`", family.install, package);
}

std::string how_to_load_module(std::string_view module, const std::string& root) {
  std::string_view package = family_of(root).extra_modules;
  return fmt::format("run `modprobe {}`; if the module is missing, {}", module,
                     package.empty() ? "boot a kernel that has it" : how_to_install(package, root));
}

std::string how_to_enable_controller(std::string_view controller, const std::string& root) {
  // A Raspberry Pi has the parameter in its device tree, which a later one overrides.
  for (const char* file : {"/boot/firmware/cmdline.txt", "/boot/cmdline.txt"}) {
    if (controller == "memory" && exists(root + file))
      return fmt::format("add cgroup_enable=memory to the line in {}, and reboot", file);
  }
  std::string parameter = disabling_parameter(controller, root);
  if (parameter.empty()) {
    return fmt::format("boot a kernel that has it; in a container, have the host delegate {}",
                       controller);
  }
  Family family = family_of(root);
  if (family.id == "fedora")
    return fmt::format("run `grubby --update-kernel=ALL --remove-args={}`, and reboot", parameter);
  if (family.update_grub.empty() || !exists(root + "/etc/default/grub"))
    return fmt::format("remove {} from the kernel's command line, and reboot", parameter);
  return fmt::format("remove {} from /etc/default/grub, run `{}`, and reboot", parameter,
                     family.update_grub);
}

std::string how_to_mount_cgroups(const std::string& root) {
  return family_of(root).id == "alpine" ? "run `rc-update add cgroups && rc-service cgroups start`"
                                        : "run `mount -t cgroup2 none /sys/fs/cgroup`";
}

}  // namespace kubus
