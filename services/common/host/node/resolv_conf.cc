#include "services/common/host/node/resolv_conf.h"

#include <sstream>

namespace kubus::agents {

DnsConfig parse_resolv_conf(const std::string& text) {
  DnsConfig out;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string keyword, word;
    words >> keyword;
    if (keyword == "search" || keyword == "domain") out.searches.clear();
    while (words >> word) {
      if (word[0] == '#' || word[0] == ';') break;
      if (keyword == "nameserver") out.servers.push_back(word);
      // systemd-resolved writes "search .", with which older musl finds no name.
      if ((keyword == "search" || keyword == "domain") && word != ".")
        out.searches.push_back(word.ends_with('.') ? word.substr(0, word.size() - 1) : word);
      if (keyword == "options") out.options.push_back(word);
    }
  }
  return out;
}

}  // namespace kubus::agents
