#include "agents/ingress/config/scripts.h"

#include <fmt/format.h>

#include "agents/ingress/config/clients.h"
#include "agents/ingress/config/text.h"
#include "agents/ingress/routing/pattern.h"

namespace kubus::ingress {
namespace {

using nginx::Piece;
using nginx::Step;

// haproxy's own look-ups of parameters and cookies heed the case of names, and nginx's don't.
std::string value_in_list(const Piece& piece, char separator) {
  return fmt::format("regsub('^(?:.*?{0} *)??{1}=([^{0}]*).*|^.*','\\1',i)", separator, piece.text);
}

// Returns the expression for a part of the request; "": the piece is something else.
std::string expression_of(const Piece& piece) {
  using Kind = Piece::Kind;
  static const std::map<Kind, const char*> kFixed{
      {Kind::kScheme, "req.fhdr(x-forwarded-proto,1)"},
      {Kind::kHost, "req.fhdr(host,1),host_only,lower,rtrim(.)"},
      {Kind::kHostAndPort, "req.fhdr(host,1)"},
      {Kind::kUri, "pathq"},
      {Kind::kEscapedUri, "pathq,url_enc"},
      {Kind::kMethod, "method"},
      {Kind::kQuery, "query"},
      {Kind::kClient, "src"}};
  if (auto fixed = kFixed.find(piece.kind); fixed != kFixed.end()) return fixed->second;
  if (piece.kind == Kind::kQueryMark) return "query,regsub(.+," + piece.text + ")";
  if (piece.kind == Kind::kHeader) return "req.fhdr(" + piece.text + ",1)";
  if (piece.kind == Kind::kCookie) return "req.fhdr(cookie,1)," + value_in_list(piece, ';');
  if (piece.kind == Kind::kParameter) return "query," + value_in_list(piece, '&');
  return "";
}

}  // namespace

ScriptRules::ScriptRules(std::string name, const nginx::Script& script) : name_(std::move(name)) {
  for (const Step& step : script) {
    nginx::Template read = step.text;
    for (const nginx::Test& test : step.tests) read.push_back(test.subject);
    for (const Piece& piece : read) {
      if (piece.kind == Piece::Kind::kGroup) groups_.insert(piece);
    }
  }
  for (const Step& step : script) add(step);
}

std::string ScriptRules::text(const nginx::Template& pieces) {
  std::string out;
  for (const Piece& p : pieces)
    out += p.kind == Piece::Kind::kText ? format(p.text) : "%[var(" + variable_of(p) + ")]";
  return out.empty() ? format("") : out;
}

// Rules for responses can't read the request, so each part of it is kept in a variable.
std::string ScriptRules::variable_of(const Piece& piece) {
  if (piece.kind == Piece::Kind::kAuthHeader) return "txn.answer_" + piece.text;
  auto [known, is_new] =
      variables_.try_emplace(piece, fmt::format("txn.{}_{}", name_, variables_.size()));
  if (!is_new) return known->second;
  if (piece.kind == Piece::Kind::kPath) {
    known->second = "txn.uri";  // an earlier script may have rewritten it
    reads_ += "  http-request set-var(txn.uri,ifnotset) path\n";
  } else if (const std::string expression = expression_of(piece); !expression.empty()) {
    reads_ += fmt::format("  http-request set-var({}) {}\n", known->second, word(expression));
  }
  return known->second;
}

std::string ScriptRules::condition_of(const Step& step) {
  using Kind = nginx::Test::Kind;
  auto name_of = [&](const std::string& acl) {
    auto [known, is_new] = acls_.try_emplace(acl, fmt::format("{}_{}", name_, acls_.size()));
    if (is_new) reads_ += fmt::format("  acl {} {}\n", known->second, acl);
    return known->second;
  };
  std::string out = " if TRUE";
  for (const nginx::Test& test : step.tests) {
    const bool is_path = test.subject.kind == Piece::Kind::kPath;
    // Unlike var(), this gives an empty text for a variable that isn't set.
    std::string acl = "str(),concat(," + (is_path ? "txn.plain" : variable_of(test.subject)) + ")";
    if (test.kind == Kind::kNetwork) {
      acl = "src " + word(network_pattern(test.value));
    } else if (test.kind == Kind::kPattern) {
      early_ += fmt::format("  http-request deny deny_status 400{} !{}\n", out,
                            name_of(acl + " -m reg -- " + word(decidable(anywhere(test.value)))));
      acl += " -m reg -- " + word(bounded(anywhere(test.value)));
    } else if (test.value.empty()) {
      acl += " -m len 0";
    } else {
      acl += (test.kind == Kind::kPrefix ? " -m beg -- " : " -m str -- ") + word(test.value);
    }
    out += (test.negated ? " !" : " ") + name_of(acl);
  }
  return out;
}

void ScriptRules::add(const Step& step) {
  const std::string condition = condition_of(step);
  switch (step.kind) {
    case Step::Kind::kSet: {
      const std::string variable = variable_of({Piece::Kind::kVariable, step.name});
      early_ += fmt::format("  http-request set-var-fmt({}) {}{}\n", variable, text(step.text),
                            condition);
      // haproxy cuts a text at the size of its buffer, which would hide the end from tests.
      if (step.text.size() > 1)
        early_ +=
            "  http-request deny deny_status 400 if { var(" + variable + ") -m len gt 30000 }\n";
      return;
    }
    case Step::Kind::kCapture:
      return add_capture(step.tests.back(), condition);
    case Step::Kind::kAnswer:
      return add_answer(step, condition);
    case Step::Kind::kRedirect:
      early_ += fmt::format("  http-request redirect code {} location {}{}\n", step.status,
                            text(step.text), condition);
      return;
    case Step::Kind::kRewrite:  // auth-url must still get the client's path
      early_ += fmt::format(
          "  http-request set-var-fmt(txn.target) {1}{0}\n"
          "  http-request set-var(txn.uri) var(txn.target),field(1,?){0}\n"
          "  http-request deny deny_status 400{0} !{{ "
          "var(txn.uri),url_dec,regsub(/+,/,g),set-var(txn.plain) -m beg / }}\n",
          condition, text(step.text));
      late_ += "  http-request set-pathq %[var(txn.target)]" + condition + "\n";
      return;
    case Step::Kind::kHideHeader:
      late_ += "  http-response del-header " + step.name + condition + "\n";
      return;
    default:
      return add_header(step, condition);
  }
}

// Only replace-header takes any pattern as a word of its own, so the text passes through a header.
// Groups of a path stay percent-encoded, because a decoded one could break a line. A path that
// matches only after decoding is refused.
void ScriptRules::add_capture(const nginx::Test& test, const std::string& condition) {
  for (const Piece& group : groups_) {
    const std::string variable = variable_of(group);
    early_ += fmt::format(
        "  http-request set-header x-kubus-group {1}{0}\n"
        "  http-request deny deny_status 400{0} !{{ req.fhdr(x-kubus-group) -m reg -- {2} }}\n"
        "  http-request replace-header x-kubus-group {2} \\{3}{0}\n"
        "  http-request set-var({4}) req.fhdr(x-kubus-group){0}\n"
        "  http-request del-header x-kubus-group\n",
        condition, text({test.subject}), word(bounded(anywhere(test.value))), group.text, variable);
  }
}

void ScriptRules::add_answer(const Step& step, const std::string& condition) {
  std::string action = "return status " + std::to_string(step.status);
  if (step.status == nginx::kNoAnswer) {
    action = "reject";
  } else if (!step.text.empty() && step.status != 204 && step.status != 304) {
    action += " content-type " + word(step.name) + " lf-string " + text(step.text);
  }
  early_ += "  http-request " + action + condition + "\n";
}

void ScriptRules::add_header(const Step& step, const std::string& condition) {
  const bool is_input = step.kind == Step::Kind::kInputHeader;
  const bool is_request = is_input || step.kind == Step::Kind::kRequestHeader;
  const std::string rule = is_request ? "  http-request " : "  http-after-response ";
  std::string& out = is_input ? inputs_ : late_;
  if (is_request || step.kind == Step::Kind::kSetHeader)
    out += rule + "del-header " + step.name + condition + "\n";
  if (step.text.empty()) return;
  out += rule + "set-var-fmt(txn.value) " + text(step.text) + "\n";
  out += rule + "add-header " + step.name + " %[var(txn.value)]" + condition +
         " { var(txn.value) -m len gt 0 }";
  if (step.kind == Step::Kind::kAddHeaderOnSuccess)
    out += " { status 200 201 204 206 301:304 307 308 }";
  out += "\n";
}

}  // namespace kubus::ingress
