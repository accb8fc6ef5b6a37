// Recursive descent. After the first error every token is the end, so all loops stop.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <span>

#include "schemas/lib/cel/lexer.h"
#include "schemas/lib/cel/macros.h"
#include "schemas/lib/cel/text.h"
#include "schemas/lib/cel/tree.h"

namespace kubus::cel {
namespace {

using TokenClass = Token::Class;

// Returns 0 for a token that is no binary operator, apart from && and ||.
int precedence_of(std::string_view token) {
  if (token == "*" || token == "/" || token == "%") return 3;
  if (token == "+" || token == "-") return 2;
  return token == "==" || token == "!=" || token == "<" || token == "<=" || token == ">" ||
         token == ">=" || token == "in";
}

std::optional<Value> number_of(const Token& token, bool negative) {
  std::string_view digits = token.source;
  if (token.type == TokenClass::kDouble) {
    auto value = parse_double(digits);
    if (!value) return std::nullopt;
    return Value::of_double(negative ? -*value : *value);
  }
  if (token.type == TokenClass::kUint) digits.remove_suffix(1);
  bool hex = digits.starts_with("0x");
  auto value = parse_integer<uint64_t>(digits.substr(hex ? 2 : 0), hex ? 16 : 10);
  if (!value) return std::nullopt;
  if (token.type == TokenClass::kUint) return Value::of_uint(*value);
  if (*value > (kUnlimited >> 1) + negative) return std::nullopt;
  return Value::of_int(static_cast<int64_t>(negative ? 0 - *value : *value));
}

class Parser {
 public:
  Parser(std::string_view source, bool kubernetes, Issues* issues)
      : lexer_(source), tree_(kubernetes, issues), kubernetes_(kubernetes) {
    advance();
  }

  Node all() {
    Node root = expression();
    if (token_.type != TokenClass::kEnd) unexpected("<EOF>");
    return root;
  }

 private:
  // Returns the offset of the token that it passed.
  uint32_t advance() {
    uint32_t offset = token_.offset;
    token_ = lexer_.next();
    if (token_.type == TokenClass::kError) syntax_error(token_.text);
    if (tree_.failed()) token_ = {};
    return offset;
  }

  bool at(std::string_view source) const { return token_.source == source; }

  bool accept(std::string_view source) {
    if (!at(source)) return false;
    advance();
    return true;
  }

  void expect(std::string_view source) {
    if (!accept(source)) unexpected(fmt::format("'{}'", source));
  }

  void syntax_error(std::string_view message) {
    tree_.fail(token_.offset, fmt::format("Syntax error: {}", message));
    token_ = {};
  }

  void unexpected(std::string_view expected) {
    syntax_error(fmt::format("mismatched input '{}' expecting {}",
                             token_.type == TokenClass::kEnd ? "<EOF>" : token_.source, expected));
  }

  Node expression() {
    if (depth_ >= TreeBuilder::kMaxDepth) {
      tree_.fail(token_.offset, "max recursion depth exceeded");
      token_ = {};
      return {};
    }
    ++depth_;
    Node node = logical(Form::kOr);
    if (at("?")) {
      uint32_t offset = advance();
      Node then = logical(Form::kOr);
      expect(":");
      node = tree_.with(Form::kConditional, offset, "_?_:_", std::move(node), std::move(then),
                        expression());
    }
    --depth_;
    return node;
  }

  // A chain of any length is one node.
  Node logical(Form form) {
    std::vector<Node> terms;
    uint32_t offset = 0;
    do {
      terms.push_back(form == Form::kOr ? logical(Form::kAnd) : binary(1));
      if (terms.size() == 1) offset = token_.offset;
    } while (accept(form == Form::kOr ? "||" : "&&"));
    if (terms.size() == 1) return std::move(terms[0]);
    return tree_.node(form, offset, form == Form::kOr ? "_||_" : "_&&_", std::move(terms));
  }

  Node binary(int lowest) {
    Node left = unary();
    for (int precedence; (precedence = precedence_of(token_.source)) >= lowest;) {
      std::string name = at("in") ? "@in" : fmt::format("_{}_", token_.source);
      uint32_t offset = advance();
      left = tree_.with(Form::kCall, offset, name, std::move(left), binary(precedence + 1));
    }
    return left;
  }

  Node unary() {
    uint32_t offset = token_.offset;
    bool minus = at("-");
    size_t count = 0;
    while (accept(minus ? "-" : "!")) ++count;
    bool is_number = token_.type == TokenClass::kInt || token_.type == TokenClass::kDouble;
    if (minus && count == 1 && is_number) return member(number(true));
    Node operand = member(primary());
    if (count % 2 == 0) return operand;
    return tree_.with(Form::kCall, offset, minus ? "-_" : "!_", std::move(operand));
  }

  Node member(Node node) {
    while (at(".") || at("[") || at("{")) {
      if (at("{")) {
        node = object(node);
      } else if (at("[")) {
        uint32_t offset = advance();
        bool maybe = accept("?");
        node = tree_.with(maybe ? Form::kMaybeIndex : Form::kIndex, offset,
                          maybe ? "_[?_]" : "_[_]", std::move(node), expression());
        expect("]");
      } else {
        uint32_t offset = advance();
        bool maybe = accept("?");
        std::string name = field_name();
        node = at("(") && !maybe ? call(name, std::move(node))
                                 : tree_.with(maybe ? Form::kMaybeSelect : Form::kSelect, offset,
                                              name, std::move(node));
      }
    }
    return node;
  }

  std::string field_name() {
    std::string name(token_.source);
    if (token_.type == TokenClass::kQuotedWord && !kubernetes_) {
      name = token_.text;
    } else if (token_.type != TokenClass::kWord || at("in") || at("true") || at("false") ||
               at("null")) {
      unexpected("IDENTIFIER");
    }
    advance();
    return name;
  }

  Node call(std::string_view name, std::optional<Node> target) {
    uint32_t offset = advance();
    std::vector<Node> arguments;
    if (target) arguments.push_back(std::move(*target));
    if (!at(")")) {
      do {
        arguments.push_back(expression());
      } while (accept(","));
    }
    expect(")");
    Node node = tree_.node(Form::kCall, offset, name, std::move(arguments));
    node.member = target.has_value();
    return tree_.expand(std::move(node));
  }

  Node primary() {
    if (token_.type >= TokenClass::kInt && token_.type <= TokenClass::kDouble) return number(false);
    if (accept("-")) return number(true);
    if (at("[")) return aggregate(Form::kList, "");
    if (at("{")) return aggregate(Form::kMap, "");
    if (accept("(")) {
      Node inner = expression();
      expect(")");
      return inner;
    }
    std::optional<Value> constant;
    if (token_.type == TokenClass::kString) constant = Value::of_string(token_.text);
    if (token_.type == TokenClass::kBytes) constant = Value::of_bytes(token_.text);
    if (at("true") || at("false")) constant = Value::of_bool(at("true"));
    if (at("null")) constant = Value();
    if (constant) return TreeBuilder::literal(advance(), std::move(*constant));
    accept(".");  // there are no containers, so every name is absolute
    if (token_.type != TokenClass::kWord) unexpected("an expression");
    std::string_view name = token_.source;
    if (is_reserved_word(name))
      tree_.fail(token_.offset, fmt::format("reserved identifier: {}", name));
    uint32_t offset = advance();
    return at("(") ? call(name, std::nullopt) : tree_.node(Form::kName, offset, name);
  }

  Node number(bool negative) {
    bool is_double = token_.type == TokenClass::kDouble, is_uint = token_.type == TokenClass::kUint;
    if (!is_double && token_.type != TokenClass::kInt && (negative || !is_uint))
      unexpected("a number");
    auto value = number_of(token_, negative);
    if (!value)
      tree_.fail(token_.offset, fmt::format("invalid {} literal", is_double ? "double"
                                                                  : is_uint ? "uint"
                                                                            : "int"));
    return TreeBuilder::literal(advance(), value.value_or(Value()));
  }

  Node object(const Node& type) {
    std::string name = qualified_name(type);
    if (name.empty()) unexpected("an operator");
    return aggregate(Form::kObject, name);
  }

  Node aggregate(Form form, std::string_view name) {
    std::string_view close = form == Form::kList ? "]" : "}";
    uint32_t offset = advance();
    std::vector<Node> children;
    while (!at(close)) {
      bool optional = accept("?");
      if (form == Form::kMap) children.push_back(expression());
      if (form == Form::kObject) {
        uint32_t start = token_.offset;
        children.push_back(TreeBuilder::literal(start, Value::of_string(field_name())));
      }
      if (form != Form::kList) expect(":");
      children.push_back(expression());
      children.back().optional = optional;
      if (!accept(",")) break;
    }
    expect(close);
    return tree_.node(form, offset, name, std::move(children));
  }

  Lexer lexer_;
  TreeBuilder tree_;
  bool kubernetes_;
  Token token_;
  int depth_ = 0;
};

}  // namespace

std::string qualified_name(const Node& node) {
  if (node.form == Form::kName) return node.name;
  if (node.form != Form::kSelect) return "";
  std::string name = qualified_name(node.children[0]);
  if (!name.empty()) name.append(1, '.').append(node.name);
  return name;
}

Node parse(std::string_view source, const Environment& environment, Issues* issues) {
  return Parser(source, environment.kubernetes, issues).all();
}

}  // namespace kubus::cel
