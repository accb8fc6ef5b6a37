#include "agents/proxy/firewall/filter.h"

#include <algorithm>
#include <cctype>
#include <iomanip>
#include <set>
#include <sstream>

#include "agents/proxy/firewall/json_parts.h"

namespace kubus::proxy {
namespace {

using Action = FilterRule::Action;

FilterRule iptables_rule(std::istream& words, const Filter& filter) {
  // Each is followed by one word.
  static const std::set<std::string> kWithoutCondition{"-m", "--limit", "--limit-burst"};
  FilterRule out;
  for (std::string word, value; words >> std::quoted(word);) {
    if (word == "--comment") {
      words >> std::quoted(out.comment);
    } else if (kWithoutCondition.contains(word)) {
      words >> value;
    } else if (word == "-j" || word == "-g") {
      words >> value;
      if (value == "DROP" || value == "REJECT") out.action = Action::kDrop;
      if (value == "RETURN") out.action = Action::kReturn;
      if (value == "LOG" || value == "NFLOG") out.action = Action::kLog;
      if (filter.chains.contains(value)) {
        out.action = Action::kJump;
        out.target = value;
      }
      break;
    } else {
      out.conditional = true;
    }
  }
  return out;
}

FilterRule nftables_rule(const boost::json::value& rule) {
  FilterRule out;
  out.comment = word_at(rule, "/comment");
  out.handle = word_at(rule, "/handle");
  for (const boost::json::value& s : items_at(rule, "/expr")) {
    if (part_at(s, "/drop") || part_at(s, "/reject")) {
      out.action = Action::kDrop;
    } else if (part_at(s, "/accept") || part_at(s, "/return")) {
      out.action = part_at(s, "/return") ? Action::kReturn : Action::kOther;
    } else if (part_at(s, "/jump") || part_at(s, "/goto")) {
      out.action = Action::kJump;
      out.target = word_at(s, "/jump/target") + word_at(s, "/goto/target");
    } else if (part_at(s, "/log")) {
      out.action = Action::kLog;
    } else {
      bool for_all =
          part_at(s, "/counter") || (part_at(s, "/limit") && !part_at(s, "/limit/inv")) ||
          (word_at(s, "/match/left/meta/key") == "pkttype" && word_at(s, "/match/right") == "host");
      out.conditional |= !for_all;
    }
  }
  return out;
}

bool is_plain_name(const std::string& name) {
  return !name.empty() && std::ranges::all_of(name, [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-' || c == '.' || c == '/';
  });
}

}  // namespace

Filter parse_iptables_filter(const std::string& program, const std::string& saved) {
  Filter out{program, program.starts_with("ip6") ? "ip6" : "ip", "filter", {}};
  std::istringstream lines(saved);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string first, second;
    words >> first >> second;
    if (first.starts_with(':')) {
      FilterChain& chain = out.chains[first.substr(1)];
      chain.drops_by_policy = second == "DROP";
      if (first == ":INPUT") chain.hook = Hook::kInput;
      if (first == ":FORWARD") chain.hook = Hook::kForward;
    } else if (line.starts_with("-A ") && out.chains.contains(second)) {
      FilterRule rule = iptables_rule(words, out);
      rule.handle = line.substr(3);
      out.chains[second].rules.push_back(std::move(rule));
    }
  }
  return out;
}

std::vector<Filter> parse_nftables_filters(const std::string& json) {
  constexpr size_t kMaxDepth = 128;
  boost::system::error_code code;
  boost::json::parse_options options;
  options.max_depth = kMaxDepth;
  boost::json::value all = boost::json::parse(json, code, {}, options);
  std::vector<Filter> out;
  for (const boost::json::value& item : items_at(all, "/nftables")) {
    const boost::json::value *rule = part_at(item, "/rule"),
                             *part = rule ? rule : part_at(item, "/chain");
    if (!part) continue;
    std::string family = word_at(*part, "/family"), table = word_at(*part, "/table"),
                name = word_at(*part, rule ? "/chain" : "/name");
    if (family != "ip" && family != "ip6" && family != "inet") continue;
    if (!is_plain_name(table) || !is_plain_name(name)) continue;
    auto filter = std::ranges::find_if(
        out, [&](const Filter& f) { return f.family == family && f.table == table; });
    if (filter == out.end()) filter = out.insert(out.end(), Filter{"", family, table, {}});
    FilterChain& chain = filter->chains[name];
    if (rule) {
      chain.rules.push_back(nftables_rule(*rule));
    } else if (word_at(*part, "/type") == "filter") {
      chain.drops_by_policy = word_at(*part, "/policy") == "drop";
      if (word_at(*part, "/hook") == "input") chain.hook = Hook::kInput;
      if (word_at(*part, "/hook") == "forward") chain.hook = Hook::kForward;
    }
  }
  return out;
}

}  // namespace kubus::proxy
