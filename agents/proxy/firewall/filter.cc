#include "agents/proxy/firewall/filter.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <cctype>
#include <iomanip>
#include <set>
#include <sstream>

#include "schemas/lib/base/json_fields.h"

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

// Whether a statement without a verdict lets all packets go on to the next one.
bool is_for_all(const boost::json::value& statement) {
  JsonFields s(statement);
  const boost::json::object& match = object_in(s, "match");
  return s.find("counter") || (s.find("limit") && !flag_in(s.find("limit"), "inv")) ||
         (text_in(object_in(object_in(match, "left"), "meta"), "key") == "pkttype" &&
          text_in(match, "right") == "host");
}

FilterRule nftables_rule(JsonFields rule) {
  FilterRule out;
  out.comment = string_in(rule, "comment");
  out.handle = std::to_string(number_in(rule, "handle"));
  for (const boost::json::value& statement : array_in(rule, "expr")) {
    JsonFields s(statement);
    if (s.find("drop") || s.find("reject")) {
      out.action = Action::kDrop;
    } else if (s.find("accept") || s.find("return")) {
      out.action = s.find("return") ? Action::kReturn : Action::kOther;
    } else if (s.find("jump") || s.find("goto")) {
      out.action = Action::kJump;
      out.target = string_in(s.find(s.find("jump") ? "jump" : "goto"), "target");
    } else if (s.find("log")) {
      out.action = Action::kLog;
    } else {
      out.conditional |= !is_for_all(statement);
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
  for (const boost::json::value& item : array_in(all, "nftables")) {
    const boost::json::value *rule = JsonFields(item).find("rule"),
                             *part = rule ? rule : JsonFields(item).find("chain");
    if (!part) continue;
    std::string family = string_in(part, "family"), table = string_in(part, "table"),
                name = string_in(part, rule ? "chain" : "name");
    if (family != "ip" && family != "ip6" && family != "inet") continue;
    if (!is_plain_name(table) || !is_plain_name(name)) continue;
    auto filter = std::ranges::find_if(
        out, [&](const Filter& f) { return f.family == family && f.table == table; });
    if (filter == out.end()) filter = out.insert(out.end(), Filter{"", family, table, {}});
    FilterChain& chain = filter->chains[name];
    if (rule) {
      chain.rules.push_back(nftables_rule(*rule));
    } else if (string_in(part, "type") == "filter") {
      chain.drops_by_policy = string_in(part, "policy") == "drop";
      if (string_in(part, "hook") == "input") chain.hook = Hook::kInput;
      if (string_in(part, "hook") == "forward") chain.hook = Hook::kForward;
    }
  }
  return out;
}

}  // namespace kubus::proxy
