#include "agents/ingress/routing/host_scripts.h"

#include <algorithm>

#include "schemas/lib/base/strings.h"

namespace kubus::ingress {
namespace {

// Compares only the plain beginnings, because the path may be a pattern.
bool may_reach(const nginx::Template& target, std::string_view path) {
  std::string start = to_lower(path.substr(0, path.find_first_of("\\.([{*+?|$^%")));
  if (!start.empty() && start.size() < path.size()) start.pop_back();  // it may be optional
  if (start.ends_with('/')) start.pop_back();
  const std::string& text = target.front().text;
  const std::string fixed = to_lower(text.substr(0, std::min(text.find('%'), text.find("//"))));
  return !fixed.starts_with('/') || fixed.starts_with(start) || start.starts_with(fixed);
}

}  // namespace

nginx::Script script_for_path(nginx::Script script, const std::string& path) {
  // Without the step that enters a location, no request reaches the steps inside.
  std::erase_if(script, [&](const nginx::Step& step) {
    if (step.tests.size() != 1 || step.tests[0].kind != nginx::Test::Kind::kPrefix) return false;
    const std::string& prefix = step.tests[0].value;
    return path.starts_with(prefix) && path != prefix && path != prefix + "/";
  });
  for (nginx::Step& step : script) {
    if (step.kind == nginx::Step::Kind::kRewrite && path != "/")
      step = {.kind = nginx::Step::Kind::kAnswer, .tests = step.tests, .status = 500};
  }
  return script;
}

size_t estimated_bytes(const nginx::Script& script) {
  constexpr size_t kLineBytes = 100, kLinesPerGroup = 5;
  std::set<std::string> groups;
  size_t captures = 0, others = 0;
  for (const nginx::Step& step : script) {
    size_t& sum = step.kind == nginx::Step::Kind::kCapture ? captures : others;
    for (const nginx::Test& test : step.tests) sum += kLineBytes + test.value.size();
    for (const nginx::Piece& piece : step.text) {
      sum += kLineBytes + piece.text.size();
      if (piece.kind == nginx::Piece::Kind::kGroup) groups.insert(piece.text);
    }
  }
  return script.size() * kLineBytes + others + captures * groups.size() * kLinesPerGroup;
}

bool rewrites_stay_at_root(const nginx::Script& script, const std::set<std::string>& paths) {
  return std::ranges::all_of(script, [&](const nginx::Step& step) {
    auto is_rival = [&](const std::string& p) { return p != "/" && may_reach(step.text, p); };
    return step.kind != nginx::Step::Kind::kRewrite ||
           (paths.contains("/") && std::ranges::none_of(paths, is_rival));
  });
}

}  // namespace kubus::ingress
