#include <algorithm>
#include <cctype>

#include "services/common/net/http/http.h"

#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/strings.h"
#include "services/common/net/http/download.h"

namespace kubus::http {
namespace {

bool decode(std::string_view text, bool plus_is_space, std::string* out) {
  out->clear();
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '+' && plus_is_space) {
      *out += ' ';
    } else if (text[i] != '%') {
      *out += text[i];
    } else {
      if (i + 2 >= text.size()) return false;
      int high = hex_value(text[i + 1]), low = hex_value(text[i + 2]);
      if (high < 0 || low < 0) return false;
      *out += static_cast<char>(high * 16 + low);
      i += 2;
    }
  }
  return true;
}

template <class F>
bool split(std::string_view text, char by, F&& part) {
  while (!text.empty()) {
    size_t end = std::min(text.find(by), text.size());
    if (!part(text.substr(0, end))) return false;
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return true;
}

}  // namespace

std::optional<std::string> percent_decoded(std::string_view text) {
  std::string out;
  return decode(text, false, &out) ? std::optional(std::move(out)) : std::nullopt;
}

bool parse_target(std::string_view target, HttpRequest* out) {
  out->target = target;
  size_t question = std::min(target.find('?'), target.size());
  bool good = split(target.substr(0, question), '/', [&](std::string_view raw) {
    if (raw.empty()) return true;
    std::string segment;
    if (!decode(raw, false, &segment)) return false;
    out->path += '/';
    out->path += segment;
    out->segments.push_back(std::move(segment));
    return true;
  });
  if (out->path.empty()) out->path.push_back('/');
  if (!good || question == target.size()) return good;
  return split(target.substr(question + 1), '&', [&](std::string_view pair) {
    size_t equals = std::min(pair.find('='), pair.size());
    std::string name, value;
    if (!decode(pair.substr(0, equals), true, &name)) return false;
    if (equals < pair.size() && !decode(pair.substr(equals + 1), true, &value)) return false;
    out->query.emplace(std::move(name), std::move(value));
    return true;
  });
}

std::string HttpRequest::query_value(std::string_view name) const {
  auto found = query.find(name);
  return found == query.end() ? std::string() : found->second;
}

std::string HttpRequest::header(std::string_view name) const {
  auto found = headers.find(name);
  return found == headers.end() ? std::string() : found->second;
}

bool HttpRequest::query_flag(std::string_view name) const {
  auto found = query.find(name);
  if (found == query.end()) return false;
  std::string v = to_lower(found->second);
  return v != "0" && v != "false";
}

}  // namespace kubus::http
