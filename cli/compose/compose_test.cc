// Tests Compose files from their text to manifests.
#include <gtest/gtest.h>

#include <boost/json.hpp>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "cli/compose/translate.h"
#include "cli/compose/values.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

class ComposeTest : public testing::Test {
 protected:
  ComposeTest() {
    std::string pattern = std::filesystem::temp_directory_path() / "kubus-compose-XXXXXX";
    directory_ = ::mkdtemp(pattern.data());
  }
  ~ComposeTest() override { std::filesystem::remove_all(directory_); }

  std::string write(const std::string& name, const std::string& text) {
    std::string path = directory_ / name;
    std::ofstream(path) << text;
    return path;
  }

  // Translates a file with these services. Errors and notes are in report_.
  Translation translate_text(const std::string& text, ProjectOptions options = {}) {
    options.files.insert(options.files.begin(), write("compose.yaml", text));
    auto project = read_project(options);
    EXPECT_TRUE(project.ok()) << project.error().message;
    if (!project) return {};
    project_ = *std::move(project);
    report_ = Report();
    return translate(project_, &report_);
  }

  json::object only_workload(const std::string& service) {
    Translation t = translate_text("name: p\nservices:\n  a:\n    image: i\n" + service);
    EXPECT_EQ(report_.errors(), std::vector<std::string>());
    return t.workloads.empty() ? json::object() : t.workloads[0].object;
  }
  static json::value pod_of(const json::object& workload) {
    return workload.at("spec").at("template").at("spec");
  }

  // Without the directory.
  std::vector<std::string> errors() const {
    std::vector<std::string> out;
    for (const std::string& e : report_.errors())
      out.push_back(e.substr(directory_.string().size() + 1));
    return out;
  }

  std::filesystem::path directory_;
  Project project_;
  Report report_;
};

std::string interpolated(std::string_view text) {
  auto out = interpolate(text, [](std::string_view name) -> std::optional<std::string> {
    if (name == "SET") return "value";
    if (name == "EMPTY") return "";
    return std::nullopt;
  });
  return out ? *out : "error: " + out.error().message;
}

TEST(ComposeVariables, AllForms) {
  EXPECT_EQ(interpolated("$SET-${SET}-$$SET"), "value-value-$SET");
  EXPECT_EQ(interpolated("${NONE}${EMPTY}"), "");
  EXPECT_EQ(interpolated("${NONE:-a}${EMPTY:-b}${EMPTY-c}${SET:-d}"), "abvalue");
  EXPECT_EQ(interpolated("${NONE:-${SET}}"), "value");
  EXPECT_EQ(interpolated("${SET:+yes}${EMPTY:+no}${EMPTY+yes}"), "yesyes");
  EXPECT_EQ(interpolated("${NONE:?set it}"), "error: the variable NONE is required: set it");
  EXPECT_EQ(interpolated("${SET!}"),
            "error: invalid reference to a variable: \"${SET!}\"; write $$ for a dollar");
}

TEST(ComposeVariables, EnvFiles) {
  auto lookup = [](std::string_view) { return std::optional<std::string>(); };
  auto got = parse_env_file(
      "# comment\nA=1 # one\nexport B = \"x\\ny\"\nC='$A'\nD=${A}2\nE=\"two\nlines\"\nF=\n",
      lookup);
  ASSERT_TRUE(got.ok()) << got.error().message;
  std::vector<std::pair<std::string, std::string>> expected{
      {"A", "1"}, {"B", "x\ny"}, {"C", "$A"}, {"D", "12"}, {"E", "two\nlines"}, {"F", ""}};
  EXPECT_EQ(*got, expected);
  auto bad = parse_env_file("A=1\nB C\n", lookup);
  EXPECT_EQ(bad.error().message, "line 2: expected NAME=value");
}

TEST_F(ComposeTest, AServerBecomesADeployment) {
  json::object w = only_workload(
      "    command: run \"two words\" $$(X)\n    environment: [A=1, \"B=$$(A)\"]\n"
      "    deploy: {replicas: 3}\n    user: \"10:20\"\n");
  EXPECT_EQ(w.at("kind"), "Deployment");
  EXPECT_EQ(w.at("spec").at("replicas"), 3);
  json::value c = pod_of(w).at("containers").at(0);
  EXPECT_EQ(c.at("args"), json::value({"run", "two words", "$$(X)"}));
  EXPECT_EQ(json::serialize(c.at("env")),
            R"x([{"name":"A","value":"1"},{"name":"B","value":"$$(A)"}])x");
  EXPECT_EQ(json::serialize(c.at("securityContext")), R"({"runAsUser":10,"runAsGroup":20})");
}

TEST_F(ComposeTest, WhatEndsBecomesAJob) {
  json::object w = only_workload("    restart: on-failure:3\n");
  EXPECT_EQ(w.at("kind"), "Job");
  EXPECT_EQ(w.at("spec").at("backoffLimit"), 3);
  EXPECT_EQ(pod_of(w).at("restartPolicy"), "OnFailure");
  EXPECT_EQ(only_workload("    restart: no\n").at("kind"), "Job");
  EXPECT_EQ(only_workload("    restart: always\n").at("kind"), "Deployment");
  EXPECT_EQ(only_workload("    deploy: {mode: global}\n").at("kind"), "DaemonSet");
}

TEST_F(ComposeTest, Ports) {
  json::object w = only_workload(
      "    ports: [\"80\", \"8080:81\", \"127.0.0.1:90-91:92-93/udp\", {target: 5, published: "
      "6}]\n");
  EXPECT_EQ(json::serialize(pod_of(w).at("containers").at(0).at("ports")),
            R"([{"containerPort":80,"protocol":"TCP"},)"
            R"({"containerPort":81,"protocol":"TCP","hostPort":8080},)"
            R"({"containerPort":92,"protocol":"UDP","hostPort":90,"hostIP":"127.0.0.1"},)"
            R"({"containerPort":93,"protocol":"UDP","hostPort":91,"hostIP":"127.0.0.1"},)"
            R"({"containerPort":5,"protocol":"TCP","hostPort":6}])");
  EXPECT_EQ(w.at("spec").at("strategy").at("type"), "Recreate");
}

TEST_F(ComposeTest, TheOldContainerStopsFirst) {
  auto stops_first = [&](const std::string& service) {
    return only_workload(service).at("spec").as_object().contains("strategy");
  };
  EXPECT_TRUE(stops_first(""));
  EXPECT_TRUE(stops_first("    scale: 2\n    volumes: [v:/v]\nvolumes: {v: }\n"));
  EXPECT_TRUE(stops_first("    scale: 2\n    volumes: [./v:/v]\n"));
  EXPECT_TRUE(stops_first("    scale: 2\n    network_mode: host\n"));
  EXPECT_FALSE(stops_first("    scale: 2\n    volumes: [./v:/v:ro]\n"));
  EXPECT_FALSE(stops_first("    deploy: {update_config: {order: start-first}}\n"));
}

TEST_F(ComposeTest, ExternalObjectsAreNotCreated) {
  Translation t = translate_text(
      "services: {a: {image: i}}\nsecrets: {s: {external: true, name: theirs}}\n"
      "volumes: {v: {external: True}, w: {external: {name: old_form}}}\n");
  std::set<ObjectName> expected{
      {"PersistentVolumeClaim", "v"}, {"PersistentVolumeClaim", "old-form"}, {"Secret", "theirs"}};
  EXPECT_EQ(external_objects(project_), expected);
  ASSERT_EQ(t.shared.size(), 1U);
  EXPECT_EQ(t.shared[0].at("kind"), "Service");
}

TEST_F(ComposeTest, DependenciesComeFirst) {
  Translation t = translate_text(
      "services:\n  a: {image: i, depends_on: [b]}\n"
      "  b: {image: i, depends_on: {c: {condition: service_completed_successfully}}}\n"
      "  c: {image: i}\n");
  ASSERT_EQ(t.workloads.size(), 3U);
  EXPECT_EQ(t.workloads[0].service, "c");
  EXPECT_EQ(t.workloads[0].object.at("kind"), "Job");
  EXPECT_EQ(t.workloads[2].service, "a");
  translate_text("services:\n  a: {image: i, depends_on: [b]}\n  b: {image: i, links: [a]}\n");
  EXPECT_EQ(errors(), std::vector<std::string>{
                          "compose.yaml:1: services depend on each other in a circle: a"});
}

TEST_F(ComposeTest, FilesAreMergedAndServicesExtended) {
  std::string more = write("more.yaml",
                           "services:\n  a:\n    environment: {X: 2}\n    ports: [\"2\"]\n"
                           "    command: !reset null\n");
  Translation t = translate_text(
      "services:\n  base: {image: i, profiles: [never], environment: {Y: 3}}\n"
      "  a:\n    extends: base\n    profiles: !reset []\n    command: x\n"
      "    environment: [X=1]\n    ports: [\"1\"]\n",
      {.files = {more}});
  ASSERT_EQ(t.workloads.size(), 1U);
  json::value c = pod_of(t.workloads[0].object).at("containers").at(0);
  EXPECT_EQ(c.at("image"), "i");
  EXPECT_EQ(c.at("ports").as_array().size(), 2U);
  EXPECT_EQ(json::serialize(c.at("env")), R"([{"name":"X","value":"2"},{"name":"Y","value":"3"}])");
  EXPECT_FALSE(c.as_object().contains("args"));
}

TEST_F(ComposeTest, NamesTheLineOfEverythingThatIsWrong) {
  translate_text(
      "services:\n  a:\n    build: .\n    imag: x\n  b:\n    image: i\n    user: node\n"
      "    volumes: [\"data:/x\"]\n    depends_on: [nobody]\n    mem_limit: many\n");
  std::vector<std::string> expected{
      "compose.yaml:3: Kubus builds no images: build it, load it with `kubus image import`, and "
      "name it with `image`",
      "compose.yaml:4: services can't have the field imag here",
      "compose.yaml:7: the node can't look up \"node\" in the image; use its number",
      "compose.yaml:10: expected a size such as 512m or 2g, not \"many\"",
      "compose.yaml:8: the volume data isn't listed in `volumes`",
      "compose.yaml:9: there is no active service nobody"};
  EXPECT_EQ(errors(), expected);
}

}  // namespace
}  // namespace kubus::cli::compose
