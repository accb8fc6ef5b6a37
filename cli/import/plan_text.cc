#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/import/plan.h"
#include "schemas/lib/base/printable.h"

namespace kubus::cli::moving {
namespace {

using Groups = std::map<std::string, std::vector<std::string>>;  // names by heading

// Returns "secrets (3), services (1)".
std::string counted(const std::vector<std::string>& names) {
  std::map<std::string, size_t> counts;
  for (const std::string& name : names) ++counts[name.substr(0, name.find_first_of("./"))];
  std::vector<std::string> parts;
  parts.reserve(counts.size());
  for (const auto& [resource, count] : counts)
    parts.push_back(fmt::format("{} ({})", resource, count));
  return fmt::format("{}", fmt::join(parts, ", "));
}

// Groups of up to `max_names` objects are listed, and larger ones are counted.
std::string section(std::string_view title, const Groups& groups, size_t max_names) {
  if (groups.empty()) return "";
  std::string out = fmt::format("{}:\n", title);
  for (const auto& [heading, names] : groups) {
    if (names.size() > max_names) {
      out += "  " + printable(fmt::format("{}: {}", heading, counted(names))) + "\n";
      continue;
    }
    out += fmt::format("  {}:\n", printable(heading));
    for (const std::string& name : names) out += fmt::format("    {}\n", printable(name));
  }
  return out;
}

}  // namespace

std::string plan_text(const ImportPlan& plan, const Inventory& old, bool all) {
  std::map<Verdict, Groups> groups;
  for (const Step& step : plan.steps) {
    std::string ns(step.item->object.ns());
    Groups& own = groups[step.verdict];
    if (step.notes.empty()) own[ns.empty() ? "(cluster)" : ns].push_back(step.item->name());
    for (const std::string& note : step.notes) own[note].push_back(step.item->name());
  }
  for (const auto& [name, why] : old.refused) groups[Verdict::kCannotCome][why].push_back(name);
  size_t none = all ? SIZE_MAX : 0, few = all ? SIZE_MAX : 5;
  std::string out = section("Comes as it is", groups[Verdict::kAsItIs], none) +
                    section("Is translated", groups[Verdict::kTranslated], few) +
                    section("Can't come", groups[Verdict::kCannotCome], SIZE_MAX) +
                    section("Exists here, and stays unchanged", groups[Verdict::kExists], few) +
                    section("Was imported before", groups[Verdict::kImported], none) +
                    section("Is left out", groups[Verdict::kLeftOut], none);
  for (const std::string& warning : plan.warnings) out += "Warning: " + printable(warning) + "\n";
  return out;
}

}  // namespace kubus::cli::moving
