// The CLI reference, generated from the verbs' own definitions.
#pragma once

#include <string>
#include <vector>

namespace kubus::cli {

struct Page {
  std::string file;  // "cli.md", "kubus-get.1"
  std::string text;
};

// All verbs on one page.
Page markdown_reference();
// kubus.1, and a page for each verb.
std::vector<Page> man_pages();

}  // namespace kubus::cli
