// Remedies in the terms of this machine's Linux distribution. `root`: a prefix for all paths.
#pragma once

#include <string>
#include <string_view>

namespace kubus {

// Returns the value of a key of os-release without its quotes; "" if it has none.
std::string os_release_value(const std::string& key, const std::string& root = "");

// These return an instruction for the user, such as "run `apt-get install rclone`".
// `package`: its name in Debian.
std::string how_to_install(std::string_view package, const std::string& root = "");
std::string how_to_load_module(std::string_view module, const std::string& root = "");
std::string how_to_enable_controller(std::string_view controller, const std::string& root = "");
std::string how_to_mount_cgroups(const std::string& root = "");

}  // namespace kubus
