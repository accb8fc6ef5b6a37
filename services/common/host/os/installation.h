// Where this program is installed. An installation is a directory with bin/ and images/, such as
// /usr/lib/kubus. One from the archive also has a bundle: see compose/bundle/README.md.
#pragma once

#include <sys/types.h>

#include <string>

namespace kubus {

inline constexpr const char* kBundleFolder = "/bin/kubus-bundle";

// These answers stay the same while an upgrade moves the program's file.
std::string own_installation();
// The folder of the programs that belong to this one.
std::string own_program_folder();
// "" if this program isn't part of a bundle.
std::string own_bundle();

// Whether the process runs the file that this program's installation now has under that name.
bool runs_installed(pid_t pid, const std::string& name);

}  // namespace kubus
