#include "schemas/lib/options/options.h"

#include <fmt/format.h>
#include <algorithm>
#include <boost/program_options/option.hpp>
#include <boost/program_options/options_description.hpp>
#include <boost/program_options/parsers.hpp>
#include <sstream>
#include <utility>

#include "schemas/lib/base/check.h"
#include "schemas/lib/base/nearest.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"

namespace kubus {
namespace {

namespace po = boost::program_options;

constexpr size_t kHelpColumn = 30, kHelpWidth = 80;

std::optional<bool> truth(const std::string& text) {
  std::string value = to_lower(text);
  for (const char* yes : {"true", "yes", "on", "1"}) {
    if (value == yes) return true;
  }
  for (const char* no : {"false", "no", "off", "0"}) {
    if (value == no) return false;
  }
  return std::nullopt;
}

po::options_description described(const std::vector<Option>& all) {
  po::options_description out;
  for (const Option& o : all) {
    std::string names = o.letter == '\0' ? o.name : o.name + "," + o.letter;
    po::value_semantic* semantic = nullptr;
    if (o.type == Option::Type::kFlag) {
      semantic = new po::untyped_value(true);
    } else if (o.type == Option::Type::kSwitch) {
      semantic = po::value<std::string>()->implicit_value("true");
    } else if (o.several) {
      semantic = po::value<std::vector<std::string>>()->multitoken();
    } else {
      semantic = po::value<std::string>();
    }
    out.add_options()(names.c_str(), semantic);  // takes it over
  }
  return out;
}

Status check(const Option& o, const std::string& value) {
  std::string shown = "--" + o.name;
  if (o.type == Option::Type::kSwitch && !truth(value))
    return Error(Code::kBadRequest, shown + " takes true or false, not \"" + value + "\"");
  if (o.type != Option::Type::kNumber) return {};
  auto n = parse_integer<int64_t>(value);
  if (n && *n >= o.min && *n <= o.max) return {};
  std::string range;
  if (o.min != INT64_MIN && o.max != INT64_MAX)
    range = " from " + std::to_string(o.min) + " to " + std::to_string(o.max);
  else if (o.min != INT64_MIN)
    range = " of at least " + std::to_string(o.min);
  return Error(Code::kBadRequest, shown + " takes a number" + range + ", not \"" + value + "\"");
}

// Returns the option with that name, or the only one that starts with it, as the parser does.
const Option* find_named(const std::vector<Option>& all, std::string_view name) {
  if (auto exact = std::ranges::find(all, name, &Option::name); exact != all.end()) return &*exact;
  auto starts = [&](const Option& o) { return o.name.starts_with(name); };
  return std::ranges::count_if(all, starts) == 1 ? &*std::ranges::find_if(all, starts) : nullptr;
}

// An argument that names an option. Of "-itc", the option is the first that takes a value.
struct Named {
  const Option* option = nullptr;
  size_t end = 0;  // of the name in the argument
};

Named option_in(const std::vector<Option>& all, std::string_view argument) {
  size_t end = std::min(argument.find('='), argument.size());
  if (argument.starts_with("--")) return {find_named(all, argument.substr(2, end - 2)), end};
  for (size_t i = 1; argument.starts_with('-') && i < end; ++i) {
    auto found = std::ranges::find(all, argument[i], &Option::letter);
    if (found == all.end()) break;
    if (found->type != Option::Type::kFlag || i + 1 == end) return {&*found, i + 1};
  }
  return {};
}

// Rewrites the forms of Go programs that the parser lacks: -o=json, --follow=true, --follow=false.
// A flag with an Option::value, such as "client|server", also takes those words and "none";
// `modes` receives them by the flag's name.
Result<std::vector<std::string>> plain_forms(const std::vector<Option>& all,
                                             const std::vector<std::string>& arguments,
                                             std::map<std::string, std::string>* modes) {
  std::vector<std::string> out;
  bool is_value = false, only_words = false;
  for (const std::string& argument : arguments) {
    out.push_back(argument);
    if (std::exchange(is_value, false)) continue;
    only_words |= argument == "--";
    auto [o, end] = only_words ? Named() : option_in(all, argument);
    if (o == nullptr) continue;
    bool is_flag = o->type == Option::Type::kFlag;
    is_value = end == argument.size() && !is_flag && o->type != Option::Type::kSwitch;
    if (end == argument.size() || argument[end] != '=') continue;
    std::string value = argument.substr(end + 1);
    if (!is_flag) {
      if (argument[1] != '-' && !value.empty()) out.back().erase(end, 1);
      continue;
    }
    out.back().resize(end);
    if (std::ranges::count(split(o->value, '|'), value) > 0) {
      (*modes)[o->name] = value;
    } else if (truth(value) == false || (value == "none" && !o->value.empty())) {
      if (argument[1] == '-' || end == 2) {
        out.pop_back();
      } else {
        out.back().pop_back();
      }
    } else if (!truth(value)) {
      return Error(Code::kBadRequest,
                   fmt::format("--{} takes {}, not \"{}\"", o->name,
                               o->value.empty() ? "true or false" : o->value + "|none", value));
    }
  }
  return out;
}

// The error's cause has the option as its field.
Error unknown_option(const std::vector<Option>& all, std::string typed) {
  typed.resize(typed.starts_with("--") ? std::min(typed.find('='), typed.size()) : 2);
  std::vector<std::string> names;
  for (const Option& o : all) names.push_back(o.name);
  std::string near = typed.starts_with("--") ? nearest_word(typed.substr(2), names) : "";
  std::string message = fmt::format("unrecognised option '{}'{}", typed,
                                    near.empty() ? "" : did_you_mean(fmt::format("--{}", near)));
  return {Code::kBadRequest, message, {{"UnknownOption", message, typed}}};
}

// Breaks the text into lines of at most `width` bytes, at spaces.
std::vector<std::string> wrapped(const std::string& text, size_t width) {
  std::vector<std::string> out(1);
  std::istringstream in(text);
  for (std::string word; in >> word;) {
    if (!out.back().empty() && out.back().size() + 1 + word.size() > width) out.emplace_back();
    out.back() += (out.back().empty() ? "" : " ") + word;
  }
  return out;
}

}  // namespace

const OptionValues::Entry& OptionValues::entry(std::string_view name) const {
  auto found = entries_.find(name);
  KUBUS_CHECK(found != entries_.end());
  return found->second;
}

bool OptionValues::has(std::string_view name) const {
  auto found = entries_.find(name);
  return found != entries_.end() && !found->second.values.empty();
}

bool OptionValues::given(std::string_view name) const {
  return entry(name).given;
}

bool OptionValues::flag(std::string_view name) const {
  return truth(text(name)).value_or(!text(name).empty());  // a flag's mode turns it on
}

const std::string& OptionValues::text(std::string_view name) const {
  static const std::string kEmpty;
  const Entry& e = entry(name);
  return e.values.empty() ? kEmpty : e.values.back();
}

int64_t OptionValues::number(std::string_view name) const {
  return parse_integer<int64_t>(text(name)).value_or(0);
}

const std::vector<std::string>& OptionValues::list(std::string_view name) const {
  return entry(name).values;
}

Option& Options::add(std::string_view names, Option::Type type, std::string value,
                     std::string help) {
  size_t comma = names.find(',');
  Option& o = all_.emplace_back();
  o.name = names.substr(0, comma);
  if (comma != std::string_view::npos) o.letter = names[comma + 1];
  o.type = type;
  o.value = std::move(value);
  o.help = std::move(help);
  return o;
}

Option& Options::flag(std::string_view names, std::string help) {
  return add(names, Option::Type::kFlag, "", std::move(help));
}

Option& Options::on_by_default(std::string_view names, std::string help) {
  Option& o = add(names, Option::Type::kSwitch, "false", std::move(help));
  o.fallback = "true";
  return o;
}

Option& Options::text(std::string_view names, std::string value, std::string help,
                      std::optional<std::string> fallback) {
  Option& o = add(names, Option::Type::kText, std::move(value), std::move(help));
  o.fallback = std::move(fallback);
  return o;
}

Option& Options::number(std::string_view names, std::string value, std::string help,
                        std::optional<int64_t> fallback) {
  Option& o = add(names, Option::Type::kNumber, std::move(value), std::move(help));
  if (fallback) o.fallback = std::to_string(*fallback);
  return o;
}

Option& Options::list(std::string_view names, std::string value, std::string help) {
  return add(names, Option::Type::kList, std::move(value), std::move(help));
}

Result<OptionValues> Options::parse(const std::vector<std::string>& arguments) const {
  OptionValues out;
  for (const Option& o : all_) {
    if (o.fallback) out.entries_[o.name].values = {*o.fallback};
    out.entries_[o.name].given = false;
  }
  po::options_description known = described(all_);
  std::map<std::string, std::string> modes;
  auto plain = plain_forms(all_, arguments, &modes);
  if (!plain) return plain.error();
  std::vector<po::option> parsed;
  try {
    parsed = po::command_line_parser(*plain).options(known).run().options;
  } catch (const po::unknown_option& e) {
    return unknown_option(all_, e.get_option_name());
  } catch (const po::error& e) {
    return Error(Code::kBadRequest, e.what());
  }
  for (const po::option& p : parsed) {
    if (p.position_key >= 0) {
      out.words_.insert(out.words_.end(), p.value.begin(), p.value.end());
      continue;
    }
    auto declared = std::find_if(all_.begin(), all_.end(),
                                 [&](const Option& o) { return o.name == p.string_key; });
    KUBUS_CHECK(declared != all_.end());  // the parser refuses others
    OptionValues::Entry& entry = out.entries_[declared->name];
    std::vector<std::string> values = p.value;
    // The parser gives a switch the next word, as in "delete --wait web".
    bool separate = declared->type == Option::Type::kSwitch && p.original_tokens.size() > 1;
    if (separate && !truth(values[0])) {
      out.words_.push_back(values[0]);
      values.clear();
    }
    if (values.empty()) values = {"true"};
    for (const std::string& value : values) {
      if (Status s = check(*declared, value); !s) return s.error();
    }
    if (declared->type != Option::Type::kList || !entry.given) entry.values.clear();
    entry.values.insert(entry.values.end(), values.begin(), values.end());
    entry.given = true;
  }
  for (const auto& [name, mode] : modes) out.entries_[name].values = {mode};
  bool help = out.has("help");
  for (const Option& o : all_) {
    if (o.required && !help && !out.has(o.name))
      return Error(Code::kBadRequest, "--" + o.name + " is required");
  }
  return out;
}

std::string usage_of(const Option& o) {
  std::string out = o.letter == '\0' ? "" : std::string("-") + o.letter + ", ";
  out += "--" + o.name;
  if (o.type == Option::Type::kSwitch) return out + "=" + o.value;
  if (o.type == Option::Type::kFlag && !o.value.empty()) return out + "[=" + o.value + "]";
  return o.value.empty() ? out : out + " " + o.value + (o.several ? "…" : "");
}

std::string Options::help() const {
  std::string out;
  for (const Option& o : all_) {
    std::string left = (o.letter == '\0' ? "      " : "  ") + usage_of(o), help = o.help;
    bool shows_fallback = o.type != Option::Type::kSwitch && o.fallback && !o.fallback->empty();
    if (shows_fallback) help += " (default: " + *o.fallback + ")";
    if (o.required) help += " (required)";
    bool fits = left.size() + 2 <= kHelpColumn;
    out += left;
    if (!fits) out += "\n";
    size_t column = fits ? left.size() : 0;
    for (const std::string& line : wrapped(help, kHelpWidth - kHelpColumn)) {
      out += std::string(kHelpColumn - column, ' ') + line + "\n";
      column = 0;
    }
  }
  return out;
}

}  // namespace kubus
