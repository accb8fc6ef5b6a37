// Explains errors in YAML that people have typed or pasted.
#pragma once

#include <string>
#include <string_view>

namespace kubus::codec {

// Describes a tab, no-break space or Markdown fence that breaks this line; "" if there is none.
std::string invisible_mistake(std::string_view line);

struct YamlMistake {
  int line = 0;  // from 0
  std::string what;
  bool invisible = false;  // `what` is from invisible_mistake()
};
// Returns the cause of the error that yaml-cpp reports for a line of `text`, counted from 0.
YamlMistake explain_yaml_error(std::string_view text, int line, const std::string& message);

}  // namespace kubus::codec
