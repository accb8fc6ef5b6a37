#include "cli/compose/variables.h"

#include <algorithm>
#include <cctype>
#include <map>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/codec/text_file.h"

namespace kubus::cli::compose {
namespace {

// Each line of an env file can double a value.
constexpr size_t kMaxValueBytes = 1 << 20, kMaxEnvBytes = 16 << 20;
constexpr int kMaxNesting = 32;
constexpr std::string_view kBlanks = " \t\r\v\f";

bool begins_name(char c) {
  return std::isalpha(static_cast<unsigned char>(c)) != 0 || c == '_';
}
bool in_name(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_';
}

std::string_view take_name(std::string_view text) {
  if (text.empty() || !begins_name(text[0])) return {};
  size_t end = 1;
  while (end < text.size() && in_name(text[end])) ++end;
  return text.substr(0, end);
}

// Returns the position of the brace that closes the one before `from`, else of the last one.
size_t closing_brace(std::string_view text, size_t from) {
  int depth = 1;
  size_t last = std::string_view::npos;
  for (size_t i = from; i < text.size() && depth > 0; ++i) {
    if (text[i] == '{') ++depth;
    if (text[i] != '}') continue;
    --depth;
    last = i;
  }
  return last;
}

Error invalid(std::string_view reference) {
  return {Code::kBadRequest, "invalid reference to a variable: \"" + std::string(reference) +
                                 "\"; write $$ for a dollar"};
}

class Interpolation {
 public:
  Interpolation(const Lookup& lookup, std::set<std::string>* unset)
      : lookup_(lookup), unset_(unset) {}

  Result<std::string> replace(std::string_view text, int depth) {
    if (depth > kMaxNesting) return Error(Code::kBadRequest, "variables are nested too deeply");
    std::string out;
    for (size_t i = 0; i < text.size(); ++i) {
      std::string_view rest = text[i] == '$' ? text.substr(i + 1) : std::string_view();
      if (rest.starts_with("{")) {
        size_t end = closing_brace(text, i + 2);
        if (end == std::string_view::npos) return invalid(text.substr(i));
        auto value = evaluate(text.substr(i + 2, end - i - 2), depth);
        if (!value) return value.error();
        out += *value;
        i = end;
      } else if (std::string_view name = take_name(rest); !name.empty()) {
        out += value_of(name);
        i += name.size();
      } else {
        out += text[i];
        if (rest.starts_with("$")) ++i;
      }
      if (out.size() > kMaxValueBytes) return Error(Code::kBadRequest, "a value exceeds 1 MiB");
    }
    return out;
  }

 private:
  std::string value_of(std::string_view name) {
    std::optional<std::string> value = lookup_(name);
    if (!value && unset_ != nullptr) unset_->emplace(name);
    return value.value_or("");
  }

  // Evaluates what is between the braces: NAME, or NAME, an operator and a word.
  Result<std::string> evaluate(std::string_view inside, int depth) {
    std::string_view name = take_name(inside);
    if (name.empty()) return invalid("${" + std::string(inside) + "}");
    std::string_view rest = inside.substr(name.size());
    if (rest.empty()) return value_of(name);
    bool or_empty = rest[0] == ':';
    if (or_empty) rest.remove_prefix(1);
    if (rest.empty() || std::string_view("-?+").find(rest[0]) == std::string_view::npos)
      return invalid("${" + std::string(inside) + "}");
    std::optional<std::string> value = lookup_(name);
    bool has = value && !(or_empty && value->empty());
    std::string_view word = rest.substr(1);
    if (rest[0] == '+') return has ? replace(word, depth + 1) : Result<std::string>("");
    if (has) return *value;
    if (rest[0] == '-') return replace(word, depth + 1);
    return Error(Code::kBadRequest, "the variable " + std::string(name) + " is required" +
                                        (word.empty() ? "" : ": " + std::string(word)));
  }

  const Lookup& lookup_;
  std::set<std::string>* unset_;
};

// Returns the ASCII character of an escape such as \0101, given the text after "\0".
std::optional<char> octal_escape(std::string_view text) {
  std::string_view digits = text.substr(0, 3);
  if (digits.size() < 3 || digits[0] > '1' || digits.find_first_not_of("01234567") != digits.npos)
    return std::nullopt;
  return static_cast<char>((digits[0] - '0') * 64 + (digits[1] - '0') * 8 + (digits[2] - '0'));
}

// Resolves the escapes between quotes. Unknown ones keep their backslash, as in "C:\dir".
std::string unescape(std::string_view text, char quote) {
  constexpr std::string_view kLetters = "abfnrtv\\", kMeanings = "\a\b\f\n\r\t\v\\";
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '\\' || i + 1 == text.size()) {
      out += text[i];
      continue;
    }
    char next = text[++i];
    auto octal = next == '0' ? octal_escape(text.substr(i + 1)) : std::nullopt;
    if (next == quote) {
      out += quote;
    } else if (quote == '"' && next == '$') {
      out += "$$";
    } else if (quote == '"' && kLetters.find(next) != std::string_view::npos) {
      out += kMeanings[kLetters.find(next)];
    } else if (quote == '"' && octal) {
      out += *octal;
      i += 3;
    } else {
      out += {'\\', next};
    }
  }
  return out;
}

bool is_variable_name(std::string_view name) {
  return !name.empty() && std::all_of(name.begin(), name.end(), [](char c) {
    return in_name(c) || static_cast<unsigned char>(c) >= 0x80 ||
           std::string_view(".-[]").find(c) != std::string_view::npos;
  });
}

class EnvReader {
 public:
  EnvReader(const Lookup& lookup, std::set<std::string>* unset,
            std::map<std::string, std::string> earlier)
      : lookup_(lookup), unset_(unset), latest_(std::move(earlier)) {}

  Result<Variables> read(std::string_view bytes, bool raw) {
    // Comments may have any encoding; add() checks the values.
    auto text = codec::decode_text(bytes);
    rest_ = text ? std::string_view(*text) : bytes;
    while (!rest_.empty()) {
      if (rest_[0] == '\n' || kBlanks.find(rest_[0]) != std::string_view::npos) {
        take(1);
      } else if (rest_[0] == '#') {
        take(rest_.find('\n'));
      } else {
        int line = line_;
        if (Status s = raw ? read_raw() : read_variable(); !s)
          return Error(Code::kBadRequest,
                       "line " + std::to_string(line) + ": " + s.error().message);
      }
    }
    return std::move(out_);
  }

 private:
  std::string_view take(size_t count) {
    std::string_view out = rest_.substr(0, count);
    rest_.remove_prefix(out.size());
    line_ += static_cast<int>(std::count(out.begin(), out.end(), '\n'));
    return out;
  }

  Status read_raw() {
    std::string_view line = take(rest_.find('\n'));
    if (line.ends_with('\r')) line.remove_suffix(1);
    size_t equals = line.find('=');
    std::string_view name = line.substr(0, equals);
    if (name.empty() || name.find_first_of(kBlanks) != std::string_view::npos)
      return Error(Code::kBadRequest, "expected NAME=value");
    return add(name, equals == std::string_view::npos ? lookup_(name)
                                                      : std::string(line.substr(equals + 1)));
  }

  Status read_variable() {
    std::string_view name = trimmed(take(rest_.find_first_of("=:\n")), kBlanks);
    if (name.starts_with("export ") || name.starts_with("export\t"))
      name = trimmed(name.substr(7), kBlanks);
    if (!is_variable_name(name)) return Error(Code::kBadRequest, "expected NAME=value");
    if (rest_.empty() || rest_[0] == '\n') return add(name, lookup_(name));
    take(rest_.find_first_not_of(kBlanks, 1));
    if (!rest_.starts_with('"') && !rest_.starts_with('\'')) {
      std::string_view value = take(rest_.find('\n'));
      return add_interpolated(name, trimmed(value.substr(0, value.find(" #")), kBlanks));
    }
    // A quoted value may span lines.
    char quote = take(1)[0];
    size_t end = 0;
    while (end < rest_.size() && rest_[end] != quote) end += rest_[end] == '\\' ? 2 : 1;
    if (end >= rest_.size()) return Error(Code::kBadRequest, "a quote isn't closed");
    std::string value = unescape(take(end), quote);
    take(1);
    return quote == '"' ? add_interpolated(name, value) : add(name, std::move(value));
  }

  Status add_interpolated(std::string_view name, std::string_view value) {
    auto lookup = [this](std::string_view wanted) -> std::optional<std::string> {
      if (auto outside = lookup_(wanted)) return outside;
      auto found = latest_.find(std::string(wanted));
      return found == latest_.end() ? std::nullopt : std::optional(found->second);
    };
    auto text = interpolate(value, lookup, unset_);
    return text ? add(name, *std::move(text)) : Status(text.error());
  }

  Status add(std::string_view name, std::optional<std::string> value) {
    if (!value) return {};
    if (!codec::valid_utf8(name)) return Error(Code::kBadRequest, "the name isn't UTF-8");
    if (!codec::valid_utf8(*value)) return Error(Code::kBadRequest, "the value isn't UTF-8");
    bytes_ += value->size();
    if (bytes_ > kMaxEnvBytes) return Error(Code::kBadRequest, "the values exceed 16 MiB");
    latest_[std::string(name)] = *value;
    out_.emplace_back(name, *std::move(value));
    return {};
  }

  const Lookup& lookup_;
  std::set<std::string>* unset_;
  std::string_view rest_;
  int line_ = 1;
  size_t bytes_ = 0;
  Variables out_;
  std::map<std::string, std::string> latest_;
};

}  // namespace

Result<std::string> interpolate(std::string_view text, const Lookup& lookup,
                                std::set<std::string>* unset) {
  return Interpolation(lookup, unset).replace(text, 0);
}

Result<Variables> parse_env_file(std::string_view bytes, const Lookup& lookup,
                                 std::set<std::string>* unset,
                                 const std::map<std::string, std::string>& earlier) {
  return EnvReader(lookup, unset, earlier).read(bytes, false);
}

Result<Variables> parse_raw_env_file(std::string_view bytes, const Lookup& lookup) {
  return EnvReader(lookup, nullptr, {}).read(bytes, true);
}

}  // namespace kubus::cli::compose
