// Blocks become variables: a step sets one when a request enters the block, and the steps inside
// test it. A location of a snippet has no backend, so it ends with an answer, and the first
// location that matches is the only one.
#include "services/common/kinds/nginx/snippets.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/nginx/directives.h"
#include "services/common/kinds/nginx/values.h"

namespace kubus::nginx {
namespace {

using Directives = std::vector<Directive>;
using Words = std::initializer_list<std::string_view>;

constexpr size_t kMaxSteps = 500, kMaxVariables = 16, kMaxArgumentBytes = 8192, kMaxShownName = 64,
                 kMaxSkipped = 10;
constexpr int kForbidden = 403, kNotFound = 404, kMoved = 301, kFound = 302;
// The names of a snippet's own variables don't start with a digit.
constexpr const char *kHeadersVariable = "0headers", *kRewrittenVariable = "0rewritten";

// Beginnings of directives that can't refuse a request.
constexpr std::string_view kHarmless[] = {"add_header",
                                          "charset",
                                          "chunked_",
                                          "client_",
                                          "error_log",
                                          "expires",
                                          "grpc_read_",
                                          "grpc_send_",
                                          "gzip",
                                          "keepalive_",
                                          "large_client_",
                                          "more_set_headers",
                                          "more_clear_headers",
                                          "proxy_buffer",
                                          "proxy_busy_",
                                          "proxy_cache",
                                          "proxy_connect_",
                                          "proxy_hide_header",
                                          "proxy_max_temp_",
                                          "proxy_read_",
                                          "proxy_request_buffering",
                                          "proxy_send_",
                                          "send_timeout"};

bool is_one_of(std::string_view word, Words words) {
  return std::ranges::find(words, word) != words.end();
}

// Whether Kubus behaves as the directive wants anyway.
bool is_needless(const Directive& d) {
  if (is_one_of(d.name, {"proxy_intercept_errors", "proxy_redirect"}))
    return d.arguments == std::vector<std::string>{"off"};
  return is_one_of(
      d.name, {"access_log", "default_type", "log_not_found", "proxy_cache_bypass",
               "proxy_http_version", "proxy_ignore_headers", "proxy_pass_header", "server_tokens"});
}

bool is_harmless(const Directive& d) {
  if (d.has_block) return false;
  // Other headers can tell the backend who the user is.
  if (d.name == "proxy_set_header" && !d.arguments.empty()) {
    return is_one_of(to_lower(d.arguments[0]),
                     {"connection", "host", "upgrade", "x-forwarded-for", "x-forwarded-host",
                      "x-forwarded-port", "x-forwarded-proto", "x-real-ip", "x-request-id"});
  }
  return is_needless(d) ||
         std::ranges::any_of(kHarmless, [&](auto start) { return d.name.starts_with(start); });
}

// Charts wrap harmless directives in "location /", and mean the location of the Ingress.
Directives without_root_location(const Directives& all) {
  Directives out;
  for (const Directive& d : all) {
    if (d.name == "location" && d.arguments == std::vector<std::string>{"/"} && !d.block.empty() &&
        std::ranges::all_of(d.block, is_harmless)) {
      out.insert(out.end(), d.block.begin(), d.block.end());
    } else {
      out.push_back(d);
    }
  }
  return out;
}

Template literal(std::string text) {
  return {{Piece::Kind::kText, std::move(text)}};
}

Test variable_is(std::string name, std::string value) {
  return {{Piece::Kind::kVariable, std::move(name)}, Test::Kind::kEquals, std::move(value)};
}

std::vector<Test> with(std::vector<Test> tests, Test further) {
  tests.push_back(std::move(further));
  return tests;
}

// `comparison`: an operator of "if" or "location".
std::optional<Test> compare(Piece subject, std::string_view comparison, const std::string& value) {
  Test out{std::move(subject), Test::Kind::kPattern, value, comparison.starts_with('!')};
  if (out.negated) comparison.remove_prefix(1);
  if (!is_one_of(comparison, {"=", "~", "~*"}) || has_control_characters(value))
    return std::nullopt;
  if (comparison == "=") out.kind = Test::Kind::kEquals;
  if (comparison == "~*") out.value.insert(0, "(?i)");
  return out;
}

struct Location {
  // nginx tries them in this order: the longest prefix first, and patterns as they are written.
  enum class Rank : uint8_t { kExact, kPreferredPrefix, kPattern, kPrefix };
  std::pair<Rank, int64_t> order;
  Test test;
  const Directive* directive = nullptr;
};

std::optional<Location> location_of(const Directive& d) {
  using Rank = Location::Rank;
  if (!d.has_block || d.arguments.empty() || d.arguments.size() > 2) return std::nullopt;
  std::string modifier = d.arguments.front(), path = d.arguments.back();
  if (d.arguments.size() == 1) {
    modifier = path.substr(0, path.find_first_not_of("=~*"));
    path.erase(0, modifier.size());
  }
  const bool is_prefix = is_one_of(modifier, {"", "^~"});
  auto test = compare({Piece::Kind::kPath, ""}, is_prefix ? "=" : modifier, path);
  if (!test || test->negated) return std::nullopt;
  if (test->kind == Test::Kind::kPattern) return Location{{Rank::kPattern, 0}, *test, &d};
  if (!path.starts_with('/')) return std::nullopt;
  if (!is_prefix) return Location{{Rank::kExact, 0}, *test, &d};
  test->kind = Test::Kind::kPrefix;
  const Rank rank = modifier.empty() ? Rank::kPrefix : Rank::kPreferredPrefix;
  return Location{{rank, -std::ssize(path)}, *test, &d};
}

class SnippetTranslator {
 public:
  explicit SnippetTranslator(Scope scope) : scope_(scope) {}

  Result<Snippet> run(const Directives& all) {
    out_.is_harmless = std::ranges::all_of(all, is_harmless);
    declare(all);
    translate(all, {});
    for (const auto& [name, variable] : variables_) {
      if (!variable.is_read)
        refuse(*variable.directive, "sets a variable that only the controller could read");
    }
    if (!error_.empty()) return Error(Code::kInvalid, error_);
    return std::move(out_);
  }

 private:
  struct Block {
    std::string id = "0";
    std::vector<Test> tests;  // hold for the requests in the block
    std::string content_type = "text/html";
    bool in_location = false;
  };
  struct Variable {
    Piece piece;
    const Directive* directive = nullptr;
    bool is_read = false, has_path = false;
  };

  // A header can read a variable that a later line sets.
  void declare(const Directives& all) {
    constexpr std::string_view kAnswerHeader = "$upstream_http_";
    for (const Directive& d : all) {
      declare(d.block);
      if (!is_one_of(d.name, {"set", "auth_request_set"})) continue;
      if (d.arguments.size() != 2 || !d.arguments[0].starts_with('$')) return refuse(d);
      const std::string name = to_lower(d.arguments[0].substr(1)), value = to_lower(d.arguments[1]);
      if (!consists_of(name, "_") || name[0] <= '9' || request_variable(name)) return refuse(d);
      Piece piece{Piece::Kind::kVariable, name};
      if (d.name == "auth_request_set") {
        if (!value.starts_with(kAnswerHeader) || !consists_of(value.substr(1), "_"))
          return refuse(d, "can only read $upstream_http_NAME");
        piece = {Piece::Kind::kAuthHeader, value.substr(kAnswerHeader.size())};
      }
      if (variables_.try_emplace(name, Variable{piece, &d}).first->second.piece != piece) refuse(d);
      if (variables_.size() > kMaxVariables) return refuse(d, "sets too many variables");
    }
  }

  // Follows nginx's phases. A server's own directives run before it chooses a location.
  void translate(const Directives& all, Block block) {
    for (const Directive& d : all) {
      if (d.name == "default_type" && d.arguments.size() == 1 &&
          consists_of(d.arguments[0], "/+-.;= "))
        block.content_type = d.arguments[0];
    }
    // Only the innermost block with add_header counts.
    if (scope_ != Scope::kAuth && std::ranges::count(all, "add_header", &Directive::name) > 0)
      add({Step::Kind::kSet, block.tests, kHeadersVariable, literal(block.id)});
    const bool is_server = scope_ == Scope::kServer && !block.in_location;
    if (!is_server) add_locations(all, block);
    for (const Directive& d : all) {
      if (!is_within_limits(d)) continue;
      if (scope_ == Scope::kAuth && d.name != "proxy_set_header" && !is_needless(d)) {
        refuse(d, "isn't supported");
      } else if (!add_directive(d, block)) {
        refuse(d);
      }
    }
    if (is_server) add_locations(all, block);
    add_access(all, block);
  }

  bool is_within_limits(const Directive& d) {
    auto is_long = [](const std::string& a) { return a.size() > kMaxArgumentBytes; };
    if (out_.script.size() + d.arguments.size() <= kMaxSteps &&
        std::ranges::none_of(d.arguments, is_long))
      return true;
    refuse(d, "makes the snippet too large");
    return false;
  }

  // Returns false if the directive is known, but its form isn't.
  bool add_directive(const Directive& d, const Block& block) {
    if (d.name == "location") return true;
    if (d.name == "if") return add_if(d, block);
    if (d.has_block) return false;
    if (is_needless(d) || is_one_of(d.name, {"allow", "deny", "auth_request_set"})) return true;
    if (d.name == "try_files")  // a location has no files
      return block.in_location && !d.arguments.empty() && d.arguments.back() == "=404";
    if (d.name == "set") return add_assignment(d.arguments, block);
    if (d.name == "return") return add_return(d.arguments, block);
    if (d.name == "rewrite") return add_rewrite(d.arguments, block);
    return add_headers(d, block);
  }

  // Returns the tests for if, set, return and rewrite, which "last" and "break" skip.
  std::vector<Test> still_running(const Block& block) const {
    if (!has_final_rewrite_ || block.in_location) return block.tests;
    return with(block.tests, variable_is(kRewrittenVariable, ""));
  }

  // The last of the tests is the block's own.
  Block enter(Block block, const std::vector<Test>& tests) {
    block.id = std::to_string(++blocks_);
    block.tests = {variable_is(block.id, "1")};
    add({Step::Kind::kSet, tests, block.id, literal("1")});
    if (tests.back().kind == Test::Kind::kPattern && !tests.back().negated)
      add({Step::Kind::kCapture, with(block.tests, tests.back())});
    return block;
  }

  void add_locations(const Directives& all, const Block& outer) {
    std::vector<Location> locations;
    for (const Directive& d : all) {
      if (d.name != "location") continue;
      auto location = location_of(d);
      if (!location) return refuse(d);
      locations.push_back(*std::move(location));
    }
    std::ranges::stable_sort(locations, {}, &Location::order);
    for (const Location& location : locations) {
      if (!is_within_limits(*location.directive)) return;
      Block block = enter(outer, with(outer.tests, location.test));
      block.in_location = true;
      translate(location.directive->block, block);
      add({.kind = Step::Kind::kAnswer, .tests = block.tests, .status = kNotFound});
    }
  }

  bool add_if(const Directive& d, const Block& outer) {
    std::vector<std::string> words = d.arguments;
    if (!d.has_block || words.empty() || !words[0].starts_with('(') || !words.back().ends_with(')'))
      return false;
    words.front().erase(0, 1);
    words.back().pop_back();
    if (words.back().empty()) words.pop_back();
    if (!words.empty() && words.front().empty()) words.erase(words.begin());
    if (words.size() == 1) words.insert(words.end(), {"!~", "^0?$"});
    if (words.size() != 3 || !words[0].starts_with('$')) return false;
    auto subject = text(words[0]);
    // nginx would read a variable on the right of "=", and tests run before authentication.
    if (!subject || subject->size() != 1 || subject->front().kind == Piece::Kind::kAuthHeader ||
        (words[1].ends_with('=') && words[2].find('$') != std::string::npos))
      return false;
    // A test of an encoded path would miss other spellings.
    if (subject->front().kind != Piece::Kind::kPath && may_have_path(subject->front()))
      return false;
    auto test = compare(subject->front(), words[1], words[2]);
    if (test) translate(d.block, enter(outer, with(still_running(outer), *test)));
    return test.has_value();
  }

  // The first directive whose network has the client decides.
  void add_access(const Directives& all, const Block& block) {
    const std::string allowed = block.id + "allowed";
    for (const Directive& d : all) {
      if (!is_one_of(d.name, {"allow", "deny"}) || !is_within_limits(d)) continue;
      if (d.arguments.size() != 1) return refuse(d);
      std::vector<Test> tests = with(block.tests, variable_is(allowed, ""));
      if (d.arguments[0] != "all") {
        auto networks = parse_networks(d.arguments[0]);
        if (!networks || networks->size() != 1) return refuse(d);
        tests.push_back({{Piece::Kind::kClient, ""}, Test::Kind::kNetwork, networks->front()});
      }
      if (d.name == "allow") {
        add({Step::Kind::kSet, tests, allowed, literal("1")});
      } else {
        add({.kind = Step::Kind::kAnswer, .tests = tests, .status = kForbidden});
      }
    }
  }

  bool add_assignment(const std::vector<std::string>& arguments, const Block& block) {
    if (!error_.empty()) return false;  // declare() checks the form
    auto value = text(arguments[1]);
    if (!value) return false;
    const std::string name = to_lower(arguments[0].substr(1));
    for (const Piece& piece : *value) variables_.at(name).has_path |= may_have_path(piece);
    add({Step::Kind::kSet, still_running(block), name, *value});
    return true;
  }

  bool may_have_path(const Piece& p) const {
    if (p.kind == Piece::Kind::kVariable) return variables_.at(p.text).has_path;
    return p.kind == Piece::Kind::kPath || p.kind == Piece::Kind::kGroup;
  }

  bool add_return(std::vector<std::string> arguments, const Block& block) {
    if (arguments.size() == 1 && is_url(arguments[0])) arguments.insert(arguments.begin(), "302");
    if (arguments.size() == 1) arguments.emplace_back();
    if (arguments.size() != 2) return false;
    const int status = parse_integer<int>(arguments[0]).value_or(0);
    if (status < 200 || status > 599) return false;
    if (is_redirect(status)) return add_redirect(status, text(arguments[1]), still_running(block));
    auto body = body_text(arguments[1]);
    if (body) add({Step::Kind::kAnswer, still_running(block), block.content_type, *body, status});
    return body.has_value();
  }

  // Like nginx, it puts the host before a path, so "//other.example" can't lead elsewhere.
  bool add_redirect(int status, std::optional<Template> target, std::vector<Test> tests) {
    if (!target || target->empty()) return false;
    if (is_path(*target)) {
      target->insert(target->begin(), {{Piece::Kind::kScheme, ""},
                                       {Piece::Kind::kText, "://"},
                                       {Piece::Kind::kHostAndPort, ""}});
    }
    add({Step::Kind::kRedirect, std::move(tests), "", *target, status});
    return true;
  }

  bool add_rewrite(std::vector<std::string> arguments, const Block& outer) {
    if (arguments.size() == 2) arguments.emplace_back();
    if (arguments.size() != 3) return false;
    const std::string& flag = arguments[2];
    auto test = compare({Piece::Kind::kPath, ""}, "~", arguments[0]);
    auto target = target_with_query(arguments[1]);
    if (!test || !target || !is_one_of(flag, {"", "last", "break", "redirect", "permanent"}))
      return false;
    const Block block = enter(outer, with(still_running(outer), *test));
    if (flag == "permanent") return add_redirect(kMoved, target, block.tests);
    if (flag == "redirect" || is_url(arguments[1]))
      return add_redirect(kFound, target, block.tests);
    // Without "break", a location would start again with the new path.
    if (block.in_location || (scope_ == Scope::kLocation && flag != "break")) return false;
    if (!is_path(*target) || !std::ranges::all_of(*target, fits_in_url)) return false;
    add({Step::Kind::kRewrite, block.tests, "", *target});
    if (flag.empty()) return true;
    add({Step::Kind::kSet, block.tests, kRewrittenVariable, literal("1")});
    has_final_rewrite_ = true;
    return true;
  }

  // A final '?' drops the request's query.
  std::optional<Template> target_with_query(std::string_view target) {
    if (target.ends_with('?')) return text(target.substr(0, target.size() - 1));
    auto out = text(target);
    if (!out) return std::nullopt;
    const bool has_query = target.find('?') != std::string_view::npos;
    out->push_back({Piece::Kind::kQueryMark, has_query ? "&" : "?"});
    out->push_back({Piece::Kind::kQuery, ""});
    return out;
  }

  bool add_headers(const Directive& d, const Block& block) {
    using Kind = Step::Kind;
    const std::vector<std::string>& a = d.arguments;
    if (is_one_of(d.name, {"proxy_set_header", "grpc_set_header"}))
      return a.size() == 2 && add_header(Kind::kRequestHeader, a[0], a[1], block.tests);
    if (d.name == "proxy_hide_header")
      return a.size() == 1 && add_header(Kind::kHideHeader, a[0], "", block.tests);
    if (d.name == "add_header") {
      if (a.size() != 2 && (a.size() != 3 || a[2] != "always")) return false;
      Kind kind = a.size() == 2 ? Kind::kAddHeaderOnSuccess : Kind::kAddHeader;
      if (to_lower(a[0]) == "content-type") kind = Kind::kSetHeader;
      return add_header(kind, a[0], a[1], {variable_is(kHeadersVariable, block.id)});
    }
    const bool is_input = is_one_of(d.name, {"more_set_input_headers", "more_clear_input_headers"});
    if (!is_input && !is_one_of(d.name, {"more_set_headers", "more_clear_headers"})) {
      refuse(d, "isn't supported");
      return true;
    }
    if (std::ranges::any_of(a, [](const auto& word) { return word.starts_with('-'); }))
      return false;
    return std::ranges::all_of(a, [&](std::string_view line) {
      const std::string name(take_until(&line, ':'));
      if (d.name.starts_with("more_clear")) line = "";
      return add_header(is_input ? Kind::kInputHeader : Kind::kSetHeader, name, trimmed(line),
                        block.tests);
    });
  }

  bool add_header(Step::Kind kind, const std::string& given, std::string_view value,
                  const std::vector<Test>& tests) {
    const std::string name = to_lower(given);
    // haproxy frames messages and upgrades connections by itself.
    if (is_one_of(name, {"connection", "content-length", "transfer-encoding", "upgrade"}))
      return true;
    auto pieces = text(value);
    if (!pieces || !consists_of(name, "-_") || name.size() > UINT8_MAX ||
        name.starts_with("x-kubus-"))
      return false;
    add({kind, tests, name, *pieces});
    return true;
  }

  static bool is_url(std::string_view text) {
    return text.starts_with("http://") || text.starts_with("https://") ||
           text.starts_with("$scheme");
  }

  static bool is_path(const Template& pieces) {
    using Kind = Piece::Kind;
    if (pieces.empty()) return false;
    const Piece& first = pieces.front();
    if (first.kind == Kind::kText) return first.text.starts_with('/');
    return first.kind == Kind::kUri || first.kind == Kind::kPath || first.kind == Kind::kGroup;
  }

  static bool fits_in_url(const Piece& p) {
    using Kind = Piece::Kind;
    if (p.kind == Kind::kText) return consists_of(p.text, "-._~:/?@!&'()*+,;=%");
    return is_path({p}) || p.kind == Kind::kQuery || p.kind == Kind::kQueryMark;
  }

  std::optional<Template> text(std::string_view given) {
    if (has_control_characters(given)) return std::nullopt;
    return body_text(given);
  }

  std::optional<Template> body_text(std::string_view given) {
    if (given.find('\0') != std::string_view::npos) return std::nullopt;
    return parse_variables(given, [this](const std::string& name) -> std::optional<Piece> {
      if (name.size() == 1 && name[0] >= '1' && name[0] <= '9' && scope_ != Scope::kAuth)
        return Piece{Piece::Kind::kGroup, name};
      auto own = variables_.find(name);
      if (own == variables_.end()) return request_variable(name);
      own->second.is_read = true;
      return own->second.piece;
    });
  }

  void add(Step step) { out_.script.push_back(std::move(step)); }

  void refuse(const Directive& d,
              std::string_view why = "has a form or variable that isn't supported") {
    const bool is_name = d.name.size() <= kMaxShownName && consists_of(d.name, "_-");
    std::string message = fmt::format("line {}: the directive {}{}", d.line,
                                      is_name ? "\"" + d.name + "\" " : "", why);
    if (!is_harmless(d)) {
      if (error_.empty()) error_ = std::move(message);
    } else if (out_.skipped.size() < kMaxSkipped) {
      out_.skipped.push_back(std::move(message));
    }
  }

  Scope scope_;
  std::map<std::string, Variable> variables_;
  int blocks_ = 0;
  bool has_final_rewrite_ = false;
  std::string error_;  // the first
  Snippet out_;
};

}  // namespace

Result<Snippet> translate_snippet(std::string_view text, Scope scope) {
  auto directives = parse_directives(text);
  if (!directives) return directives.error();
  return SnippetTranslator(scope).run(without_root_location(*directives));
}

}  // namespace kubus::nginx
