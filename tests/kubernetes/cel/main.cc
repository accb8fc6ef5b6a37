// Runs the conformance tests of CEL's specification.
#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <cmath>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

#include "schemas/lib/cel/cel.h"
#include "schemas/lib/cel/compare.h"
#include "schemas/lib/cel/text.h"
#include "tests/kubernetes/cel/textproto.h"

namespace kubus::cel {
namespace {

Value value_from(const TextField& message) {
  if (message.fields.empty()) return Value::error("no value");
  const auto& [name, text, fields] = message.fields[0];
  auto integer = [](const std::string& digits) {
    return parse_integer<int64_t>(digits).value_or(0);
  };
  if (name == "null_value") return {};
  if (name == "bool_value") return Value::of_bool(text == "true");
  if (name == "int64_value") return Value::of_int(integer(text));
  if (name == "uint64_value") return Value::of_uint(parse_integer<uint64_t>(text).value_or(0));
  if (name == "double_value") return Value::of_double(std::strtod(text.c_str(), nullptr));
  if (name == "string_value") return Value::of_string(text);
  if (name == "bytes_value") return Value::of_bytes(text);
  if (name == "type_value") return Value::of_type(text);
  if (name == "list_value") {
    std::vector<Value> elements;
    for (const TextField& element : fields) elements.push_back(value_from(element));
    return Value::of_list(std::move(elements));
  }
  if (name == "map_value") {
    Value::Entries entries;
    for (const TextField& e : fields)
      entries.emplace_back(value_from(e["key"]), value_from(e["value"]));
    return Value::of_map(std::move(entries));
  }
  if (!fields.empty() && fields[0].name.ends_with("Duration]"))
    return Value::of_duration(integer(fields[0]["seconds"].text) * 1'000'000'000 +
                              integer(fields[0]["nanos"].text));
  return Value::error("unsupported value");
}

TypePtr type_from(const TextField& type) {
  constexpr std::pair<std::string_view, Kind> kPrimitives[] = {
      {"BOOL", Kind::kBool},     {"INT64", Kind::kInt},     {"UINT64", Kind::kUint},
      {"DOUBLE", Kind::kDouble}, {"STRING", Kind::kString}, {"BYTES", Kind::kBytes}};
  for (auto [name, kind] : kPrimitives) {
    if (type["primitive"].text == name) return simple_type(kind);
  }
  if (const TextField* list = type.find("list_type"))
    return list_type(type_from((*list)["elem_type"]));
  if (const TextField* map = type.find("map_type"))
    return map_type(type_from((*map)["key_type"]), type_from((*map)["value_type"]));
  return simple_type(Kind::kDyn);
}

// Unlike ==, this tells 1 from 1.0, and takes NaN for NaN.
bool identical(const Value& a, const Value& b) {
  if (a.kind() != b.kind() || a.is_error()) return false;
  if (a.is(Kind::kDouble) && std::isnan(a.as_double())) return std::isnan(b.as_double());
  if (a.is(Kind::kType)) return a.text() == b.text();
  if (!a.is(Kind::kList) && !a.is(Kind::kMap)) return a.is(Kind::kNull) || compare(a, b) == 0;
  for (size_t i = 0; i < a.size() && a.size() == b.size(); ++i) {
    std::optional<Value> other = a.is(Kind::kList) ? b.at(i) : b.find(a.key_at(i));
    if (!other || !identical(a.at(i), *other)) return false;
  }
  return a.size() == b.size();
}

bool needs_protobuf(const TextField& test) {
  const std::string& text = test["expr"].text;
  bool creates_message =
      text.find('{') != text.npos &&
      (text.find("google.protobuf.") != text.npos || test["container"].text == "google.protobuf");
  return creates_message || text.find("TestAllTypes") != text.npos;
}

// Returns why the test failed, or "".
std::string failure_of(const TextField& test, bool kubernetes) {
  Environment environment{.check_types = test["disable_check"].text != "true",
                          .kubernetes = kubernetes};
  std::vector<Binding> bindings;
  for (const TextField& field : test.fields) {
    if (field.name == "type_env")
      environment.variables[field["name"].text] = type_from(field["ident"]["type"]);
    if (field.name != "bindings") continue;
    bindings.push_back({field["key"].text, value_from(field["value"]["value"])});
    environment.variables.emplace(field["key"].text, simple_type(Kind::kDyn));
  }
  Compiled compiled = compile(test["expr"].text, environment);
  if (!compiled.program) {
    std::string error = compiled.error.substr(0, compiled.error.find('\n'));
    const std::string& expected = test["eval_error"]["errors"]["message"].text;
    return !expected.empty() && error.ends_with(expected) ? "" : error;
  }
  Budget budget;
  Value result = compiled.program->evaluate(bindings, budget);
  if (test.find("eval_error")) return result.is_error() ? "" : "no error";
  if (result.is_error()) return std::string(result.text());
  if (identical(result, test.find("value") ? value_from(test["value"]) : Value::of_bool(true)))
    return "";
  return fmt::format("the result is {} {}", result.type_name(),
                     boost::json::serialize(result.to_json().value_or(nullptr)));
}

struct Tally {
  int passed = 0, not_applicable = 0, failed = 0;
};

void run_file(const std::filesystem::path& path, bool kubernetes, Tally* tally) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  auto file = read_textproto(text.str());
  if (!file) {
    fmt::print("FAILED {}: malformed file\n", path.string());
    ++tally->failed;
    return;
  }
  for (const TextField& section : file->fields) {
    for (const TextField& test : section.fields) {
      if (test.name != "test") continue;
      if (needs_protobuf(test)) {
        ++tally->not_applicable;
        continue;
      }
      std::string failure = failure_of(test, kubernetes);
      ++(failure.empty() ? tally->passed : tally->failed);
      if (failure.empty()) continue;
      fmt::print("FAILED {}/{}/{}: {}: {}\n", path.stem().string(), section["name"].text,
                 test["name"].text, test["expr"].text, failure);
    }
  }
}

}  // namespace
}  // namespace kubus::cel

int main(int argc, char** argv) {
  bool kubernetes = argc == 3 && std::string_view(argv[1]) == "--kubernetes";
  std::set<std::filesystem::path> files;
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator(argv[argc - 1], ignored)) {
    if (entry.path().extension() == ".textproto") files.insert(entry.path());
  }
  if (argc != 2 + kubernetes || files.empty()) {
    fmt::print(stderr, "usage: cel-conformance [--kubernetes] DIR, where DIR has *.textproto\n");
    return 2;
  }
  kubus::cel::Tally tally;
  for (const auto& file : files) kubus::cel::run_file(file, kubernetes, &tally);
  fmt::print("{} passed, {} not applicable, {} failed\n", tally.passed, tally.not_applicable,
             tally.failed);
  return tally.failed > 0;
}
