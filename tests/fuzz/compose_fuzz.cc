// Compose files, their env files and variables. A text with doubled dollars must interpolate to
// itself, and the variables of a file must parse to the same values when they are written in
// quotes. The text also serves as the dump for `kubus import`, whose manifests must be decodable.
#include <boost/json/parse.hpp>

#include "cli/compose/arguments.h"
#include "cli/compose/extends.h"
#include "cli/compose/merge.h"
#include "cli/compose/translate.h"
#include "cli/compose/variables.h"
#include "cli/import/holds.h"
#include "cli/import/plan.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/yaml.h"
#include "tests/fuzz/input.h"

namespace {

namespace compose = kubus::cli::compose;
namespace moving = kubus::cli::moving;

std::optional<std::string> lookup(std::string_view name) {
  if (name == "SET") return "a $value";
  if (name == "EMPTY") return "";
  return std::nullopt;
}

// Puts `escape` before each of the characters.
std::string escaped(std::string_view text, std::string_view characters, char escape) {
  std::string out;
  for (char c : text) {
    if (characters.find(c) != std::string_view::npos) out += escape;
    out += c;
  }
  return out;
}

// The fuzzer must not open the files that an input names.
void drop_files(compose::Node* node) {
  std::erase_if(node->members, [](auto& m) {
    return m.first == "file" || m.first == "env_file" || m.first == "dockerfile";
  });
  for (compose::Node& item : node->items) drop_files(&item);
  for (auto& [name, value] : node->members) drop_files(&value);
}

// Follows read_project().
void translate(std::string_view text) {
  auto documents = compose::parse_nodes(text, "compose.yaml");
  if (!documents) return;
  compose::Project project;
  project.name = "p";
  for (compose::Node& document : *documents) {
    drop_files(&document);
    if (!compose::extend_services(&document, project.root, "/p", nullptr)) return;
    if (project.root.is_null()) {
      project.root = document;
    } else {
      compose::merge_file(&project.root, document);
    }
    compose::drop_resets(&project.root);
  }
  const compose::Node* services = project.root.find("services");
  if (services == nullptr || services->members.empty()) return;
  for (const auto& [name, service] : services->members) {
    if (!service.is_map()) return;
  }
  compose::external_objects(project);
  compose::Translation out = compose::translate(project, &project.report);
  size_t translated = 0;
  for (const compose::Workload& workload : out.workloads) translated += 1 + workload.guests.size();
  KUBUS_CHECK(!project.report.errors().empty() || translated == services->members.size());
  // The file itself serves as the configuration of an image, which can have any content.
  boost::json::error_code code;
  const boost::json::value config = boost::json::parse(text, code);
  project.facts.format = compose::Format::kNewProject;
  for (const compose::Workload& workload : out.workloads)
    project.facts.images[workload.service] = {"i", "", kubus::object_in(config, "x-config")};
  compose::Report report;
  compose::translate(project, &report);
}

// No word is lost, and at most "--" is added.
void check_arguments(std::string_view text) {
  kubus::Options options;
  compose::add_daily_options(&options);
  const std::vector<std::string> words = kubus::split(std::string(text), ' ');
  KUBUS_CHECK(compose::from_docker_arguments(options, words).size() - words.size() <= 1);
}

// Imports into a cluster with the same nodes, and plans `--finish` there.
void check_import(std::string_view text) {
  using namespace kubus;
  auto documents = codec::parse_yaml(text);
  if (!documents) return;
  std::vector<boost::json::value> values;
  for (codec::Document& document : *documents) values.push_back(std::move(document.value));
  moving::Inventory old = moving::inventory_of(std::move(values), schema::builtin_registry()), here;
  for (const moving::Item* node : old.starting_with("nodes/")) here.add(node->object);
  moving::ImportPlan plan = moving::plan_import(old, here, {});
  moving::plan_text(plan, old, true);
  for (const moving::Step& step : plan.steps) {
    if (step.manifest.is_null()) continue;
    std::vector<codec::Problem> problems;
    auto bytes = codec::from_value(step.item->kind(), step.manifest, &problems);
    KUBUS_CHECK(bytes.ok());
    here.add(*Object::from(step.item->kind(), Payload(*std::move(bytes))));
  }
  moving::plan_import(old, here, {});
  moving::plan_releases({here, &old, false, "a", {}, [](const std::string&) { return ""; }, ""});
}

}  // namespace

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string_view text(reinterpret_cast<const char*>(data), size);
  translate(text);
  check_arguments(text);
  check_import(text);
  std::set<std::string> unset;
  if (compose::interpolate(text, lookup, &unset)) KUBUS_CHECK(unset.count("SET") == 0);
  auto same = compose::interpolate(escaped(text, "$", '$'), lookup);
  KUBUS_CHECK(same ? *same == text : size > (1 << 20));
  if (auto raw = compose::parse_raw_env_file(text, lookup)) {
    for (const auto& [name, value] : *raw)
      KUBUS_CHECK(!name.empty() && value.find('\n') == value.npos);
  }
  auto variables = compose::parse_env_file(text, lookup);
  // Byte-order marks at the start of a line are dropped.
  if (!variables || text.find("\xEF\xBB\xBF") != text.npos) return 0;
  std::string written;
  for (const auto& [name, value] : *variables)
    written += name + "=\"" + escaped(value, "\\\"$", '\\') + "\"\n";
  // A bare carriage return would end its line.
  for (size_t at = 0; (at = written.find('\r', at)) != written.npos;) written.replace(at, 1, "\\r");
  auto again = compose::parse_env_file(written, lookup);
  KUBUS_CHECK(again && *again == *variables);
  return 0;
}
