#include "services/history/inquiry/field_names.h"

#include <fmt/format.h>

namespace kubus::inquiry {

std::string_view path_in_pod(std::string_view path) {
  for (std::string_view prefix : {"spec.template.", "spec.jobTemplate.spec.template."}) {
    if (path.starts_with(prefix)) return path.substr(prefix.size());
  }
  return "";
}

std::string_view last_name_of(std::string_view path) {
  if (path.ends_with("].value")) path.remove_suffix(std::string_view(".value").size());
  if (!path.ends_with(']')) return path.substr(path.rfind('.') + 1);
  path.remove_suffix(1);
  return path.substr(path.find_last_of("[=") + 1);
}

std::string field_name(std::string_view path) {
  if (path.starts_with("data") || path.starts_with("binaryData"))
    return std::string(last_name_of(path));
  if (!path_in_pod(path).empty()) path = path_in_pod(path);
  for (std::string_view prefix : {"spec.", "metadata."}) {
    if (path.starts_with(prefix)) path.remove_prefix(prefix.size());
  }
  size_t inside = path.find("].");
  if (path.starts_with("containers[") && inside != std::string_view::npos)
    path.remove_prefix(inside + 2);
  if (path.starts_with("env[") && path.ends_with("].value"))
    return fmt::format("env {}", last_name_of(path));
  constexpr std::string_view kUsualProtocol = ",protocol=TCP";
  std::string out(path);
  size_t protocol = out.find(kUsualProtocol);
  return protocol == std::string::npos ? out : out.erase(protocol, kUsualProtocol.size());
}

}  // namespace kubus::inquiry
