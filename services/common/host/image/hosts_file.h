// containerd reads one hosts.toml for each registry. `kubus up` writes these files, and
// kubus-images keeps one section of each up to date: the host that serves imported images. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kubus::agents {

// The directory for all registries that have none of their own.
inline constexpr const char* kOtherRegistries = "_default";
inline constexpr std::string_view kImportedBegin = "# Imported images:\n",
                                  kImportedEnd = "# End of imported images.\n";

inline std::string imported_section(const std::string& host) {
  return std::string(kImportedBegin).append(host).append(kImportedEnd);
}

// Returns the file with another host in that section; nullopt if it has no such section.
inline std::optional<std::string> with_imported_host(std::string file, const std::string& host) {
  size_t begin = file.find(kImportedBegin), end = file.find(kImportedEnd, begin);
  if (end == std::string::npos) return std::nullopt;
  return file.replace(begin, end + kImportedEnd.size() - begin, imported_section(host));
}

// Returns the content of that section. The file of earlier releases has nothing else.
inline std::string imported_host_in(const std::string& file) {
  size_t begin = file.find(kImportedBegin), end = file.find(kImportedEnd, begin);
  if (end == std::string::npos) return file;
  begin += kImportedBegin.size();
  return file.substr(begin, end - begin);
}

// Returns the port in the content of that section; "" if it has none.
inline std::string port_of_imported_host(const std::string& host) {
  size_t end = host.find("\"]"), colon = host.rfind(':', end);
  return end == std::string::npos ? "" : host.substr(colon + 1, end - colon - 1);
}

}  // namespace kubus::agents
