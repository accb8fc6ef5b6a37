#include "agents/machine/containerd/drop_ins.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <utility>

namespace kubus::agents {
namespace {

using TomlKey = std::vector<std::string>;  // the parts of a dotted key, quoted only where needed
using TomlTables = std::map<TomlKey, std::map<std::string, std::string>>;

constexpr std::string_view kBareKeyCharacters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-";

// The other components and the removal of leftovers rely on these.
bool is_fixed_setting(const TomlKey& key) {
  static const std::vector<TomlKey> kFixed = {
      {"version"}, {"root"}, {"state"}, {"imports"}, {"grpc", "address"}};
  return std::ranges::find(kFixed, key) != kFixed.end();
}

// Splits a text into keys and the texts of their values.
class TomlReader {
 public:
  explicit TomlReader(std::string_view text) : text_(text) {}

  // Adds to `tables`. Returns what is wrong at line(); "" if nothing is.
  std::string read(TomlTables* tables, bool may_set_fixed) {
    TomlKey table;
    while (skip_blank_lines()) {
      start_ = at_;
      if (take("[[")) return "arrays of tables aren't supported; use an inline array";
      if (take("[")) {
        table.clear();
        if (!read_key(&table) || !take("]")) return "expected [TABLE]";
        (*tables)[table];
        continue;
      }
      TomlKey key = table;
      if (!read_key(&key) || !take("=")) return "expected KEY = VALUE";
      std::string value = read_value();
      if (value.empty()) return "the value is missing, or lacks its closing quote or bracket";
      std::string& setting = (*tables)[TomlKey(key.begin(), key.end() - 1)][key.back()];
      if (!may_set_fixed && is_fixed_setting(key) && setting != value)
        return fmt::format("{} can't be changed", fmt::join(key, "."));
      setting = std::move(value);
    }
    return "";
  }

  long line() const { return 1 + std::ranges::count(text_.substr(0, start_), '\n'); }

 private:
  bool take(std::string_view word) {
    if (!text_.substr(at_).starts_with(word)) return false;
    at_ += word.size();
    return true;
  }
  void skip(std::string_view any) {
    at_ = std::min(text_.find_first_not_of(any, at_), text_.size());
  }
  void skip_line() { at_ = std::min(text_.find('\n', at_), text_.size()); }

  // Also skips comments. Returns false at the end of the text.
  bool skip_blank_lines() {
    for (skip(" \t\r\n"); take("#"); skip(" \t\r\n")) skip_line();
    return at_ < text_.size();
  }

  bool at_string() const { return at_ < text_.size() && (text_[at_] == '"' || text_[at_] == '\''); }

  // Returns false if the string doesn't end.
  bool skip_string() {
    char quote = text_[at_];
    std::string end(3, quote);
    if (!take(end)) end = text_[at_++];
    while (!take(end)) {
      if (at_ >= text_.size() || (end.size() == 1 && text_[at_] == '\n')) return false;
      at_ = std::min(at_ + (quote == '"' && text_[at_] == '\\' ? 2 : 1), text_.size());
    }
    if (end.size() > 1) skip(end);  // its content may end with quotes
    return true;
  }

  // Appends the parts of a dotted key, each in one spelling.
  bool read_key(TomlKey* key) {
    do {
      skip(" \t");
      size_t from = at_;
      if (at_string()) {
        if (!skip_string()) return false;
        std::string name(text_.substr(from + 1, at_ - from - 2));
        bool bare = !name.empty() && name.find_first_not_of(kBareKeyCharacters) == name.npos;
        if (name.find_first_of("\"\\") != name.npos) return false;
        key->push_back(bare ? name : '"' + name + '"');
      } else {
        skip(kBareKeyCharacters);
        if (at_ == from) return false;
        key->emplace_back(text_.substr(from, at_ - from));
      }
      skip(" \t");
    } while (take("."));
    return true;
  }

  // A value ends with its line, unless a string or a bracket is open. Returns "" if one stays open.
  std::string read_value() {
    skip(" \t");
    size_t from = at_, end = at_;
    int depth = 0;
    while (at_ < text_.size() && (depth > 0 || text_[at_] != '\n')) {
      char c = text_[at_];
      if (c == '#') {
        skip_line();
      } else if (at_string()) {
        if (!skip_string()) return "";
        end = at_;
      } else {
        depth += (c == '[' || c == '{') - (c == ']' || c == '}');
        ++at_;
        if (c != ' ' && c != '\t' && c != '\r') end = at_;
      }
    }
    return depth == 0 ? std::string(text_.substr(from, end - from)) : "";
  }

  std::string_view text_;
  size_t at_ = 0, start_ = 0;  // `start_`: of the present key or table
};

}  // namespace

Result<std::string> merge_drop_ins(std::string_view base, const std::vector<DropIn>& files) {
  if (files.empty()) return std::string(base);
  TomlTables tables;
  if (std::string wrong = TomlReader(base).read(&tables, true); !wrong.empty())
    return Error(Code::kInternal, "containerd's configuration: " + wrong);
  for (const DropIn& file : files) {
    TomlReader reader(file.text);
    if (std::string wrong = reader.read(&tables, false); !wrong.empty())
      return Error(Code::kInvalid, fmt::format("{}:{}: {}", file.path, reader.line(), wrong));
  }
  std::string out;
  for (const auto& [table, settings] : tables) {
    if (!table.empty()) out += fmt::format("\n[{}]\n", fmt::join(table, "."));
    for (const auto& [key, value] : settings) out += fmt::format("{} = {}\n", key, value);
  }
  return out;
}

}  // namespace kubus::agents
