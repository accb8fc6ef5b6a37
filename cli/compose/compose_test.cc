// Tests Compose files from their text to manifests.
#include <arpa/inet.h>
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <boost/json.hpp>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "cli/compose/arguments.h"
#include "cli/compose/node.h"
#include "cli/compose/origin.h"
#include "cli/compose/ports.h"
#include "cli/compose/scope.h"
#include "cli/compose/translate.h"
#include "cli/compose/values.h"
#include "schemas/lib/base/strings.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;

class ComposeTest : public testing::Test {
 protected:
  ComposeTest() {
    std::string pattern = std::filesystem::temp_directory_path() / "kubus-compose-XXXXXX";
    directory_ = ::mkdtemp(pattern.data());
  }
  ~ComposeTest() override { std::filesystem::remove_all(directory_); }

  std::string write(const std::string& name, const std::string& text) {
    std::string path = directory_ / name;
    std::filesystem::create_directories(std::filesystem::path(path).parent_path());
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
    project_.earlier_services = earlier_;
    project_.facts = facts_;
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

  // Returns the errors of a service with these fields, each on a line.
  std::string errors_of(const std::string& service) {
    translate_text("name: p\nservices:\n  a:\n    image: i\n" + service);
    std::string out;
    for (const std::string& error : errors()) out += error + "\n";
    return out;
  }

  // Returns a part of the Pod template of a service with these fields, as JSON.
  std::string part_of(const std::string& service, std::string_view pointer) {
    return part_of(only_workload(service), pointer);
  }
  static std::string part_of(const json::object& workload, std::string_view pointer) {
    json::error_code code;
    const json::value* found = workload.at("spec").at("template").find_pointer(pointer, code);
    return found == nullptr ? "missing" : json::serialize(*found);
  }

  // Returns why these services don't get their ports on nodes with these addresses; "": they do.
  std::string port_conflict(const std::string& services, const std::vector<std::string>& nodes,
                            json::array pods = {}) {
    PortSurroundings around{{}, std::move(pods), "p", "p"};
    for (const std::string& address : nodes)
      around.nodes.push_back(
          json::parse(R"({"status":{"addresses":[{"address":")" + address + R"("}]}})"));
    Status s = check_ports(translate_text("name: p\nservices:\n" + services), around);
    EXPECT_EQ(errors(), std::vector<std::string>());
    return s ? "" : s.error().message;
  }
  // Returns a running Pod of the service a that publishes the port.
  static json::array pod_with_port(const std::string& project, int port) {
    json::value pod = json::parse(R"({"spec":{"nodeName":"n","containers":[{"ports":[
        {"protocol":"TCP","hostPort":)" +
                                  std::to_string(port) + "}]}]}}");
    pod.as_object()["metadata"] = {{"name", "a-1"},
                                   {"namespace", project},
                                   {"labels", {{kProjectLabel, project}, {kServiceLabel, "a"}}}};
    return json::array(1, pod);
  }

  std::filesystem::path directory_;
  std::set<std::string> earlier_;
  ClusterFacts facts_;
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

TEST(ComposeVariables, ADollarWithoutANameStays) {
  EXPECT_EQ(interpolated("^a.*$ $(date) $2a$14$"), "^a.*$ $(date) $2a$14$");
  EXPECT_EQ(interpolated("${NONE:-{a}}x ${NONE:-a{b}"), "{a}x a{b");
}

TEST(ComposeVariables, EnvFilesAreReadAsDockerReadsThem) {
  const char* cases[][2] = {{"\xEF\xBB\xBFX=1\r\n", "1"},
                            {"X=\"a\\$b\"", "a$b"},
                            {"X=\"C:\\dir\\d+\"", "C:\\dir\\d+"},
                            {"X=\"\\\\n\\0101\\\"\"", "\\nA\""},
                            {"X='a\\'b\\n'", "a'b\\n"},
                            {"X: 1", "1"},
                            {"X= # none", "# none"},
                            {"X=pass$", "pass$"},
                            {"# caf\xE9\nX=1", "1"},
                            {"Y=\"a\" X=$Y", "a"},
                            {"OUTER=in\nX=$OUTER", "out"}};
  auto lookup = [](std::string_view name) {
    return name == "OUTER" ? std::optional<std::string>("out") : std::nullopt;
  };
  for (const auto& [text, value] : cases) {
    auto got = parse_env_file(text, lookup);
    ASSERT_TRUE(got.ok()) << text;
    EXPECT_EQ(got->back(), Variables::value_type("X", value)) << text;
  }
  EXPECT_EQ(*parse_raw_env_file("X=\"a$b\" # c\n", lookup), (Variables{{"X", "\"a$b\" # c"}}));
}

TEST(ComposeVariables, SizeAndDepthAreBounded) {
  std::string doubling = "X=x\n", nested;
  for (int i = 0; i < 60; ++i) doubling += "X=$X$X\n";
  auto got =
      parse_env_file(doubling, [](std::string_view) { return std::optional<std::string>(); });
  EXPECT_EQ(got.error().message, "line 22: a value exceeds 1 MiB");
  for (int i = 0; i < 10'000; ++i) nested += "${N:-";
  EXPECT_EQ(interpolated(nested + std::string(10'000, '}')),
            "error: variables are nested too deeply");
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
  EXPECT_EQ(only_workload("    restart: on-failure\n    ports: ['81:80']\n").at("kind"), "Job");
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

TEST_F(ComposeTest, APortNeedsANodeForEachPod) {
  std::string a = "  a: {image: i, ports: ['8090:80']}\n";
  std::string both = a + "  b: {image: i, ports: ['127.0.0.1:8089-8090:80-81']}\n";
  EXPECT_THAT(port_conflict(both, {"far"}),
              testing::ContainsRegex("service a .*yaml:3.* service b .*yaml:4.* port 8090/tcp"));
  EXPECT_EQ(port_conflict(both, {"far", "away"}), "");
  EXPECT_THAT(port_conflict("  a: {image: i, scale: 2, ports: ['1:1']}\n", {"far"}),
              HasSubstr("2 replicas of the service a"));
  EXPECT_THAT(port_conflict(a, {"far"}, pod_with_port("other", 8090)),
              HasSubstr("pod/a-1 in the namespace other"));
  EXPECT_EQ(port_conflict(a, {"far"}, pod_with_port("p", 8090)), "");
  for (const char* b :
       {"ports: ['8090:80/udp']", "ports: ['8090:80'], scale: 0",
        "ports: ['8090:80'], depends_on: {a: {condition: service_completed_successfully}}"})
    EXPECT_EQ(port_conflict(a + "  b: {image: i, " + b + "}\n", {"far"}), "") << b;
}

TEST_F(ComposeTest, APortOfAProgramIsNotTakenOver) {
  for (bool tcp : {true, false}) {
    int fd = ::socket(AF_INET, tcp ? SOCK_STREAM : SOCK_DGRAM, 0);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    ASSERT_EQ(::bind(fd, reinterpret_cast<sockaddr*>(&address), size), 0);
    ASSERT_EQ(::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size), 0);
    ASSERT_TRUE(!tcp || ::listen(fd, 1) == 0);
    int port = ntohs(address.sin_port);
    std::string number = std::to_string(port), protocol = tcp ? "/tcp" : "/udp";
    std::string a = "  a: {image: i, ports: ['" + number + ":80" + protocol + "']}\n";
    EXPECT_THAT(port_conflict(a, {"127.0.0.1"}),
                HasSubstr("yaml:3: the service a can't publish the port " + number + protocol));
    EXPECT_EQ(port_conflict(a, {"far"}), "");
    for (std::string ip : {"127.0.0.1", "127.0.0.2"}) {
      std::string bound = a;
      bound.insert(bound.find(number), ip + ":");
      EXPECT_EQ(port_conflict(bound, {"127.0.0.1"}).empty(), ip == "127.0.0.2");
    }
    EXPECT_EQ(port_conflict(a, {"127.0.0.1"}, pod_with_port("p", port)).empty(), tcp);
    ::close(fd);
    EXPECT_EQ(port_conflict(a, {"127.0.0.1"}), "");
  }
}

TEST_F(ComposeTest, ALabelThatIsNoAnnotationIsLeftOut) {
  EXPECT_EQ(part_of("    restart: always\n    labels: ['d[0].main=x', ok=1, " +
                        std::string(64, 'l') + "=1]\n",
                    "/metadata/annotations"),
            R"({"ok":"1","kubus.io/own-host-names":"a"})");
  EXPECT_THAT(report_.notes(), Contains(HasSubstr("yaml:6: the label d[0].main is left out")));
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
  ASSERT_EQ(t.shared.size(), 2U);
  for (const json::value& object : t.shared) EXPECT_EQ(object.at("kind"), "Service");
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

TEST_F(ComposeTest, FindsTheFilesThatDockerFinds) {
  write("compose.yaml", "name: My_App\nservices: {a: {image: i, command: $COMPOSE_PROJECT_NAME}}");
  write("compose.override.yml", "services: {a: {image: override}}");
  write("sub/prod.yaml", "services: {a: {image: prod}}");
  auto read_in = [&](const std::string& folder) {
    std::filesystem::path before = std::filesystem::current_path();
    std::filesystem::current_path(directory_ / folder);
    auto project = read_project({});
    std::filesystem::current_path(before);
    if (!project) return project.error().message;
    const Node& a = *project->services().find("a");
    return std::string(a.text_of("image")) + " " + std::string(a.text_of("command"));
  };
  EXPECT_EQ(read_in("."), "override my_app");
  EXPECT_EQ(read_in("sub"), "override my_app");
  write(".env", "COMPOSE_FILE=compose.yaml:sub/prod.yaml\n");
  EXPECT_EQ(read_in("."), "prod my_app");
}

TEST_F(ComposeTest, PathsOfAnExtendedServiceReferToItsFile) {
  earlier_ = {"a"};
  write("sub/b.yaml", "services: {b: {env_file: e, volumes: [./d:/d]}}");
  write("sub/e", "X=1");
  json::object w = only_workload("    extends: {file: sub/b.yaml, service: b}\n");
  EXPECT_EQ(pod_of(w).at("volumes").at(0).at("hostPath").at("path"),
            (directory_ / "sub/d").c_str());
  EXPECT_EQ(part_of(w, "/spec/containers/0/env/0/value"), "\"1\"");
}

TEST_F(ComposeTest, ShortAndLongFormsAreMerged) {
  earlier_ = {"a"};
  write("e", "E=1");
  write("f", "F=$E");
  Translation t = translate_text(
      "services:\n  b: {image: i}\n  c: {image: i}\n"
      "  a: {image: i, env_file: e, environment: {dns: x}, extra_hosts: [\"h:10.0.0.1\"], "
      "depends_on: [b]}\n"
      "---\nservices:\n"
      "  a: {env_file: f, environment: {dns: 1.10}, extra_hosts: {g: 10.0.0.1}, depends_on: {c: "
      "}}\n");
  ASSERT_EQ(errors(), std::vector<std::string>());
  const Workload& a = t.workloads.back();
  EXPECT_EQ(a.after.size(), 2U);
  EXPECT_EQ(part_of(a.object, "/spec/hostAliases"), R"([{"ip":"10.0.0.1","hostnames":["h","g"]}])");
  EXPECT_EQ(part_of(a.object, "/spec/containers/0/env"),
            R"([{"name":"E","value":"1"},{"name":"F","value":"1"},{"name":"dns","value":"1.1"}])");
  EXPECT_THAT(report_.notes(), Contains(HasSubstr("1.10 is read as 1.1")));
}

TEST_F(ComposeTest, RefusesWhatWouldBeLostOrFailLater) {
  const std::pair<std::string, const char*> cases[] = {
      {"    volumes: ./db:/db\n", "5: services.a.volumes must be a list"},
      {"    volumes:\n      ./db: /db\n", "5: services.a.volumes must be a list"},
      {"    ports: \"80:80\"\n", "5: services.a.ports must be a list"},
      {"    environment:\n      X=1\n", "5: services.a.environment must be a mapping or a list"},
      {"    environment:\n      - X: 1\n",
       "6: an entry of services.a.environment must be a single"},
      {"    deploy: {replica: 3}\n", "5: unknown field services.a.deploy.replica"},
      {"db:\n  image: i\n", "5: unknown field db"},
      {"    restart: sometimes\n", "5: expected one of no, always"},
      {"    networks: [nowhere]\n", "5: the network nowhere isn't listed"},
      {"    sysctls: {net.ipv4.ip_forward: 1}\n", "5: nodes don't let Pods set"},
      {"    entrypoint: []\n", "5: an empty entrypoint needs `command`"},
      {"    volumes_from: [b]\n", "5: volumes_from isn't supported; mount"},
      {"    network_mode: service:b\n", "5: network_mode service:b must name an active service"},
      {"    x-kubus-domain: https://a.example\n", "5: x-kubus-domain: expected a name"},
      {"    x-kubus-domain: '*.a.example'\n", "5: x-kubus-domain: expected a name"},
      {"    x-kubus-domain: a.example:70000\n", "5: x-kubus-domain: expected a name"},
      {"    x-kubus-domain: {a: b}\n", "5: services.a.x-kubus-domain must be"},
      {"    x-kubus-domains: a.example\n", "5: services can't have the field"},
      {"    x-kubus-domain: a.example\n    expose: [1, 2]\n",
       "5: x-kubus-domain: the service has several"},
      {"    x-kubus-domain: a.example\n  b: {image: i, x-kubus-domain: A.example}\n",
       "6: x-kubus-domain: a.example already belongs"},
      {"    ports: [\"80:1\", \"80:2\"]\n", "5: the port of the node is published twice"},
      {"    mem_limit: 1m\n    mem_reservation: 2m\n", "3: the reservation of memory exceeds"},
      {"volumes: {v: {driver_opts: {type: cifs, device: //nas/x}}}\n", "5: driver_opts can name"},
      {"volumes: {a_b: , a-b: }\n", "5: the name becomes \"a-b\""},
      {"  A: {image: i}\n", "5: the objects of two services would be called a"}};
  for (const auto& [fields, error] : cases)
    EXPECT_THAT(errors_of(fields), HasSubstr(std::string("compose.yaml:") + error));
}

TEST_F(ComposeTest, ContainersRunAsInDocker) {
  const char* cases[][3] = {
      {"", "/spec/containers/0/imagePullPolicy", R"("IfNotPresent")"},
      {"", "/spec/automountServiceAccountToken", "false"},
      {"", "/spec/securityContext/seccompProfile/type", R"("RuntimeDefault")"},
      {"", "/metadata/annotations",
       R"({"kubus.io/keep-completed":"true","kubus.io/own-host-names":"a"})"},
      {"    restart: always\n", "/metadata/annotations", R"({"kubus.io/own-host-names":"a"})"},
      {"    cpus: 0\n", "/spec/containers/0/resources", "missing"},
      {"    cpus: 2\n", "/spec/containers/0/resources",
       R"({"limits":{"cpu":"2"},"requests":{"cpu":"0"}})"},
      {"    init: true\n", "/spec/shareProcessNamespace", "true"},
      {"    entrypoint: []\n    command: [a]\n", "/spec/containers/0/command", R"(["a"])"},
      {"    command: a 2>&1\n", "/spec/containers/0/args", R"(["a"])"},
      {"    user: root\n", "/spec/containers/0/securityContext", R"({"runAsUser":0})"},
      {"    user: www:www\n", "/metadata/annotations/kubus.io~1user-name", R"("www")"},
      {"    devices: [/dev/dri]\n", "/metadata/annotations/kubus.io~1device-volumes",
       R"("volume-0")"},
      {"    extra_hosts: [\"h:host-gateway\"]\n", "/metadata/annotations/kubus.io~1node-host-names",
       R"("h")"},
      {"    healthcheck: {interval: 5s}\n", "/spec/containers/0/readinessProbe", "missing"},
      {"    volumes: [v:/v, w:/w:nocopy]\nvolumes: {v: , w: }\n",
       "/metadata/annotations/kubus.io~1fill-from-image", R"("v")"},
      {"    volumes: [v:/v]\nvolumes: {v: {driver_opts: {type: none, o: bind, device: /media}}}\n",
       "/spec/volumes/0/hostPath", R"({"path":"/media","type":"Directory"})"},
      {"    volumes: [v:/v]\nvolumes: {v: {driver_opts: {type: nfs, o: \"addr=nas,rw\", device: "
       "\":/x\"}}}\n",
       "/spec/volumes/0/nfs", R"({"server":"nas","path":"/x"})"},
      {"    volumes: [shm:/v]\n    shm_size: 1g\nvolumes: {shm: }\n", "/spec/volumes/1/name",
       R"("volume-1")"},
      {"    volumes: [./docker.sock:/s]\n", "/spec/volumes", "missing"}};
  for (const auto& [fields, pointer, value] : cases)
    EXPECT_EQ(part_of(fields, pointer), value) << fields;
  EXPECT_THAT(report_.notes(), Contains(HasSubstr("compose.yaml:5: Docker's socket")));
}

TEST_F(ComposeTest, AllNamesOfAServiceResolve) {
  Translation t = translate_text(
      "services:\n  my_db: {image: i, container_name: db.example, hostname: redis}\n");
  std::vector<std::string> names;
  for (const json::value& object : t.shared)
    names.emplace_back(object.at("metadata").at("name").as_string().c_str());
  EXPECT_EQ(names, (std::vector<std::string>{"address-of-my-db", "db-example", "redis", "my-db"}));
  EXPECT_EQ(t.shared.back().at_pointer("/metadata/annotations/kubus.io~1dns-names"),
            "db.example,my_db");
}

TEST_F(ComposeTest, NetworksSeparateServices) {
  Translation t = translate_text(
      "services:\n  web: {image: i, ports: [\"80:81\"]}\n  app: {image: i, networks: [default, "
      "back]}\n"
      "  db: {image: i, networks: [back]}\nnetworks: {back: {internal: true}}\n");
  std::map<std::string, json::value> policies;
  for (const json::value& object : t.shared) {
    if (object.at("kind") == "NetworkPolicy")
      policies[object.at("metadata").at("name").as_string().c_str()] = object.at("spec");
  }
  ASSERT_EQ(policies.size(), 2U);
  const json::value &web = policies.at("web"), &db = policies.at("db");
  std::string peers = "/0/podSelector/matchExpressions/1/values";
  EXPECT_EQ(json::serialize(web.at_pointer("/ingress/0/from" + peers)), R"(["app","web"])");
  EXPECT_EQ(web.at_pointer("/ingress/2/ports/0/port"), 81);
  EXPECT_EQ(json::serialize(web.at("policyTypes")), R"(["Ingress"])");
  EXPECT_EQ(db.at("ingress").as_array().size(), 1U);
  EXPECT_EQ(json::serialize(db.at_pointer("/egress/0/to" + peers)), R"(["app","db"])");
}

TEST_F(ComposeTest, BuildBecomesOptionsOfABuilder) {
  Translation t = translate_text(
      "name: p\nservices:\n  a:\n    build: {context: app, dockerfile: D, target: t, args: "
      "[A=1]}\n");
  ASSERT_EQ(t.builds.size(), 1U);
  std::string context = directory_ / "app";
  EXPECT_EQ(t.builds[0].arguments,
            (std::vector<std::string>{"--file=" + context + "/D", "--target=t", "--build-arg=A=1",
                                      context}));
  EXPECT_EQ(part_of(t.workloads[0].object, "/spec/containers/0/image"),
            R"("kubus.local/p-a:latest")");
}

TEST_F(ComposeTest, ADomainGetsAnIngressAndOverlappingUpdates) {
  write("Dockerfile", "FROM x\nEXPOSE 8000/tcp\n");
  for (std::string port : {"expose: [8000]", "ports: ['80:8000']", "build: ."}) {
    Translation t = translate_text(
        "services: {a: {image: i, restart: on-failure, x-kubus-domain: a.example, " + port + "}}");
    ASSERT_EQ(errors(), std::vector<std::string>());
    EXPECT_EQ(t.shared.back().at_pointer("/spec/rules/0/http/paths/0/backend/service/port/number"),
              8000);
    EXPECT_EQ(t.workloads[0].object.at("spec").at_pointer("/strategy/rollingUpdate/maxUnavailable"),
              0);
    EXPECT_TRUE(t.workloads[0].ports.empty());
  }
  json::object writer = only_workload("    x-kubus-domain: a.example\n    volumes: [./v:/v]\n");
  EXPECT_EQ(writer.at("spec").at("strategy").at("type"), "Recreate");
  EXPECT_THAT(report_.notes(), Contains(HasSubstr("updates interrupt a")));
}

TEST_F(ComposeTest, ValuesOfVariablesAreOnlyInSecrets) {
  write(".env", "PW=hunter2\n");
  for (const char* field :
       {"env_file: .env", "environment: [PW]", "environment: ['URL=db://$PW@db']",
        "environment: {'a[0]': $PW}", "command: run --password $PW", "entrypoint: [run, -p$PW]",
        "healthcheck: {test: ping $PW}"}) {
    std::string service = std::string("    ") + field + "\n";
    earlier_ = {};
    std::string workload = json::serialize(only_workload(service));
    EXPECT_THAT(workload, testing::AllOf(HasSubstr("env-a"), testing::Not(HasSubstr("hunter2"))));
    earlier_ = {"a"};
    EXPECT_THAT(json::serialize(only_workload(service)), HasSubstr("hunter2"));
  }
}

TEST_F(ComposeTest, NamesStayHeadlessBesideAFixedAddress) {
  auto is_fixed = [&](const std::string& fields) {
    Translation t = translate_text("services: {a: {image: i, " + fields + "}}");
    EXPECT_EQ(t.shared.back().at("spec").at("clusterIP"), "None");
    return t.shared.size() == 2;
  };
  EXPECT_TRUE(is_fixed(""));
  EXPECT_FALSE(is_fixed("deploy: {endpoint_mode: dnsrr}"));
  EXPECT_FALSE(is_fixed("network_mode: host"));
  earlier_ = {"a"};
  EXPECT_FALSE(is_fixed(""));
}

TEST_F(ComposeTest, ServicesWithOneNetworkShareAPod) {
  Translation t = translate_text(
      "services:\n  app: {image: i, network_mode: 'container:v', volumes: [/a:/x],\n"
      "    depends_on: {vpn: {condition: service_healthy}}}\n"
      "  vpn: {image: i, container_name: v, volumes: [/b:/x], healthcheck: {test: up}}\n"
      "  other: {image: i, depends_on: [app]}\n");
  ASSERT_EQ(errors(), std::vector<std::string>());
  ASSERT_EQ(t.workloads.size(), 2U);
  EXPECT_EQ(part_of(t.workloads[0].object, "/spec/initContainers/0/name"), R"("vpn")");
  EXPECT_EQ(part_of(t.workloads[0].object, "/spec/containers/0/volumeMounts/0/name"),
            R"("volume-1")");
  EXPECT_EQ(t.workloads[1].after.at(0).service, "vpn");
}

TEST_F(ComposeTest, WhatTheImageDeclaresCountsOnlyForNewServices) {
  facts_.images["a"] = {"i", "",
                        json::parse(R"({"Volumes": {"/data/": {}},
      "ExposedPorts": {"3000/tcp": {}},
      "Healthcheck": {"Test": ["CMD", "check"], "Interval": 5000000000}})")
                            .as_object()};
  const std::string probe = "/spec/containers/0/readinessProbe";
  EXPECT_EQ(part_of("", "/spec/volumes"), "missing");
  facts_.format = Format::kLikeDocker;
  EXPECT_THAT(part_of("", "/spec/volumes/0"), HasSubstr("volumes-of-a.p"));
  EXPECT_THAT(part_of("    x-kubus-disposable: /data\n", "/spec/volumes/0"), HasSubstr("emptyDir"));
  EXPECT_EQ(part_of("    tmpfs: /data\n", "/spec/volumes/1"), "missing");
  EXPECT_THAT(json::serialize(only_workload("    deploy: {update_config: {order: start-first}}\n")),
              HasSubstr("Recreate"));
  EXPECT_EQ(
      part_of("    x-kubus-domain: a.example\n", "/spec/containers/0/startupProbe/tcpSocket/port"),
      "3000");
  EXPECT_EQ(part_of("", probe), "missing");
  facts_.format = Format::kNewProject;
  EXPECT_EQ(
      part_of("    healthcheck: {retries: 9}\n", probe),
      R"({"exec":{"command":["check"]},"periodSeconds":5,"timeoutSeconds":30,"failureThreshold":9})");
  EXPECT_EQ(part_of("    healthcheck: {disable: true}\n", probe), "missing");
}

TEST_F(ComposeTest, AStandbyImpliesTheClassOfSnapshots) {
  auto objects = [&](const std::string& fields) {
    const std::string text = "name: p\nservices: {a: {image: i, volumes: ['v:/v']}}\nvolumes: ";
    return json::serialize(translate_text(text + "{v: {" + fields + "}}").shared);
  };
  EXPECT_THAT(objects("x-kubus-standby: true"), HasSubstr(R"("kubus.io/standby":"true")"));
  EXPECT_THAT(objects("x-kubus-standby: true"), HasSubstr(R"("storageClassName":"snapshots")"));
  EXPECT_EQ(objects("x-kubus-standby: false"), objects(""));
  const std::string automatic = objects("x-kubus-standby: automatic");
  EXPECT_THAT(automatic, HasSubstr(R"("kubus.io/standby":"automatic")"));
  EXPECT_THAT(automatic, HasSubstr(R"("storageClassName":"snapshots")"));
  for (const std::string bad :
       {"n2", "true, x-kubus-class: local", "automatic, x-kubus-class: local"}) {
    objects("x-kubus-standby: " + bad);
    EXPECT_EQ(errors().size(), 1U) << bad;
  }
  objects("x-kubus-standby: auto");
  EXPECT_THAT(errors(), Contains(HasSubstr("expected true, false or automatic")));
}

TEST_F(ComposeTest, AMisspelledKeyOfAVolumeNamesWhatIsMissing) {
  auto notes = [&](const std::string& fields) {
    translate_text("name: p\nservices: {a: {image: i, volumes: ['v:/v']}}\nvolumes: {v: {" +
                   fields + "}}");
    return report_.notes();
  };
  EXPECT_THAT(notes("x-kubus-clas: snapshots"),
              Contains(HasSubstr("no snapshots from it; did you mean \"x-kubus-class\"?")));
  EXPECT_THAT(notes("x-kubus-standy: true"),
              Contains(HasSubstr("no standby from it; did you mean \"x-kubus-standby\"?")));
  for (const char* other : {"x-kubus-keep: a", "external: true, x-kubus-class: snapshots"})
    EXPECT_THAT(notes(other), Contains(testing::EndsWith("has no effect on this volume")));
}

TEST_F(ComposeTest, AnUnknownImageKeepsTheVolumesOfTheRunningOne) {
  facts_.format = Format::kNewProject;
  facts_.workloads["a"] = only_workload("    x-kubus-keep: [/data]\n");
  EXPECT_EQ(only_workload(""), facts_.workloads["a"]);
}

TEST_F(ComposeTest, TemporaryFoldersGetAClaimOnlyOnRequest) {
  facts_.format = Format::kNewProject;
  for (const std::string path : {"/tmp", "/var/tmp", "/run", "/var/run"}) {
    facts_.workloads.clear();
    facts_.images["a"] = {"i", "", json::object{{"Volumes", json::object{{path + "/", 0}}}}};
    EXPECT_THAT(part_of("", "/spec/volumes/0"), HasSubstr("emptyDir"));
    EXPECT_EQ(only_workload("    x-kubus-domain: a.example\n").at("spec").at("strategy").at("type"),
              "RollingUpdate");
    const json::object kept = only_workload("    x-kubus-keep: " + path + "\n");
    EXPECT_THAT(part_of(kept, "/spec/volumes/0"), HasSubstr("volumes-of-a.p"));
    facts_.workloads["a"] = kept;
    EXPECT_EQ(only_workload(""), kept);
  }
  EXPECT_THAT(part_of("    volumes: [/tmp/logs]\n", "/spec/volumes/0"), HasSubstr("volumes-of-a"));
}

TEST_F(ComposeTest, DownDeletesOnlyWhatTheFilesName) {
  translate_text(R"(name: p
services:
  a: {image: i, volumes: ['own:/a', 'both:/b', 'outside:/c']}
  b: {image: i, profiles: [debug], volumes: ['both:/b', 'of_b:/d']}
volumes: {own: {name: mine}, both: , of_b: , unused: , outside: {external: true}})");
  const DownScope whole = scope_of_down(project_, {.volumes = true});
  EXPECT_THAT(whole.claims,
              ElementsAre("both", "mine", "of-b", "unused", "volumes-of-a.p", "volumes-of-b.p"));
  EXPECT_THAT(scope_of_down(project_, {}).claims, ElementsAre());
  EXPECT_THAT(scope_of_down(project_, {{"b"}, true}).claims, ElementsAre("of-b", "volumes-of-b.p"));
  const DownScope wide = scope_of_down(project_, {.volumes = true, .remove_orphans = true});
  EXPECT_EQ(wide.claims, whole.claims);
  for (const std::string label : {"a", "a.run", "b", "b.run", "other", "other.run", ""}) {
    EXPECT_EQ(whole.covers(label), label.starts_with('a') || label.starts_with('b')) << label;
    EXPECT_EQ(wide.covers(label), !label.empty()) << label;
  }
}

TEST(ComposeOrigin, CheckoutsOfOneRepositoryAreTheSame) {
  for (const char* url :
       {"git@Example.org:ann/app.git", "ssh://git@example.org:2222/ann/app",
        "https://ci:p@ss@example.org/ann/app.git/", "https://example.org/ann/app?token=1"})
    EXPECT_EQ(repository_name(url), "example.org/ann/app") << url;
  EXPECT_EQ(repository_name("file:///home/Ann/app/.git"), "/home/Ann/app");
  const ProjectOrigin laptop{"example.org/ann/app", "/app"};
  EXPECT_TRUE(laptop.is_same({"example.org/ann/app", "/ci/app"}));
  EXPECT_TRUE(laptop.is_same({"", "/app"}));
  EXPECT_FALSE(laptop.is_same({"example.org/bob/app", "/app"}));
  EXPECT_FALSE(laptop.is_same({"", "/bob/app"}));
}

TEST_F(ComposeTest, ALargeFileIsNotReadWhole) {
  EXPECT_THAT(errors_of("    configs: [seed]\nconfigs: {seed: {file: /dev/zero}}\n"),
              HasSubstr("seed exceeds 1 MiB"));
  EXPECT_THAT(errors_of("    env_file: /dev/zero\n"), HasSubstr("/dev/zero exceeds 16 MiB"));
  EXPECT_THAT(errors_of("    env_file: .\n"), HasSubstr("Is a directory"));
  write("full", std::string(1 << 20, 'x'));
  EXPECT_EQ(errors_of("    secrets: [full]\nsecrets: {full: {file: full}}\n"), "");
  const std::string extending = write("more.yaml", R"(services:
  a: {extends: {file: /dev/zero, service: b}})");
  for (const ProjectOptions& options :
       {ProjectOptions{.files = {"/dev/zero"}}, ProjectOptions{.files = {extending}},
        ProjectOptions{.env_file = "/dev/zero"}})
    EXPECT_THAT(read_project(options).error().message, HasSubstr("/dev/zero exceeds 16 MiB"));
  // The refusal comes before the mistake at the end, so before the tree is built.
  std::string list = "a:\n";
  for (int i = 0; i < 201'000; ++i) list += "- b\n";
  EXPECT_THAT(parse_nodes(list + "- [", "f").error().message, HasSubstr("exceeds 100,000 values"));
}

TEST_F(ComposeTest, OnlyFilesThatNobodyWritesTravel) {
  facts_.is_elsewhere = true;
  write("nginx.conf", "text");
  write("data/rows.db", "rows");
  write("large/file", std::string((1 << 20) + 1, 'x'));
  std::filesystem::create_directory(directory_ / "links");
  std::filesystem::create_symlink("../nginx.conf", directory_ / "links/out");
  auto advice_for = [&](const std::string& volumes) {
    Translation t = translate_text("services: {a: {image: i, volumes: [" + volumes + "]}}");
    return t.workloads[0].paths.empty() ? "sent" : t.workloads[0].paths[0].advice;
  };
  const char* cases[][2] = {{"./data:/d", "write `./data:/d:ro`"},
                            {"./data/rows.db:/etc/rows.db", "only reads it"},
                            {"./data:/d:ro, ./data/rows.db:/r", "a may write to it"},
                            {"./large:/d:ro", "exceeds 1 MiB"},
                            {"./links:/d:ro", "leads out"},
                            {"./absent:/d:ro", "write `absent:/d`"}};
  for (const auto& [volumes, advice] : cases) EXPECT_THAT(advice_for(volumes), HasSubstr(advice));
  EXPECT_EQ(advice_for("./nginx.conf:/etc/nginx.conf, ./data:/d:ro"), "sent");
  facts_.workloads["a"] = only_workload("    volumes: [/srv/data:/d:ro]\n");
  EXPECT_EQ(advice_for("./data:/d:ro"), "");
}

TEST_F(ComposeTest, AScheduleIsCheckedWithItsLine) {
  EXPECT_EQ(only_workload("    x-kubus-schedule: TZ=UTC 0 3 * * *\n").at("spec").at("schedule"),
            "0 3 * * *");
  EXPECT_THAT(errors_of("    x-kubus-schedule: 0 25 * * *\n"),
              HasSubstr("yaml:5: x-kubus-schedule"));
}

TEST(ComposeArguments, AreReadAsDockerReadsThem) {
  Options options;
  add_daily_options(&options);
  const char* cases[][2] = {{"exec -itu root web ls -l", "exec -itu root web -- ls -l"},
                            {"exec web -- ls", "exec web -- ls"},
                            {"run -v a:/b -e A web -c x", "run --volume a:/b -e A web -- -c x"},
                            {"stop web --timeout=3", "stop web --grace-period=3"},
                            {"logs -t -f", "logs --timestamps --follow"},
                            {"build --pull web", "build --pull=always web"}};
  for (const auto& [given, meant] : cases)
    EXPECT_EQ(from_docker_arguments(options, split(given, ' ')), split(meant, ' '));
}

TEST(ComposeText, PastedTextIsRefusedWithTheCause) {
  auto error_of = [](const char* text) {
    auto nodes = parse_nodes(text, "f");
    return nodes ? "" : nodes.error().message;
  };
  for (auto [text, error] : std::initializer_list<std::pair<const char*, const char*>>{
           {"services:\n\ta:\n\t\timage: i\n", "f:2: tabs can't indent"},
           {"```yaml\nservices: {}\n```\n", "f:1: this is Markdown"},
           {"services:\n  a:\n    image: i\n```\n", "f:4: this is Markdown"},
           {"name:\u00a0p\nservices: {}\n", "f:1: a no-break space"},
           {"services:\n\u00a0\u00a0a: {image: i}\n", "f:2: a no-break space"},
           {"services:\n  a:\n    image:\u00a0i\n", "f:3: a no-break space"},
           {"services:\n  a:\n    command:\n      -\u00a0run\n", "f:4: a no-break space"},
           {"services: {a: 1\n", "closing } is missing"}})
    EXPECT_THAT(error_of(text), HasSubstr(error)) << text;
  EXPECT_EQ(error_of("a: b:\u00a0c\nd:\n  echo e:\u00a0f\ng: |\n  ```\n  \th\n"), "");
}

TEST_F(ComposeTest, ExplainsValuesThatAreNotWhatTheySeem) {
  for (auto [number, name] :
       {std::pair("'10'", "USR1"), {"15", "TERM"}, {"37", "RTMIN+3"}, {"50", "RTMAX-14"}})
    EXPECT_EQ(part_of(fmt::format("    stop_signal: {}\n", number),
                      "/spec/containers/0/lifecycle/stopSignal"),
              fmt::format("\"SIG{}\"", name));
  for (auto [field, error] :
       {std::pair("stop_signal: 32", "5: no signal has the number 32"),
        {"ports: ['2000-3000:2000-3000']", "up to 1000 ports, and this one has 1001"},
        {"mem_limit: 512", "5: the size 512 has no unit"}})
    EXPECT_THAT(errors_of(fmt::format("    {}\n", field)), HasSubstr(error));
  const std::string volume = "    volumes: [v:/v]\nvolumes: {v: {x-kubus-size: 50";
  EXPECT_THAT(errors_of(volume + ", x-kubus-standby: true}}\n"), HasSubstr("write 50m or 50g"));
  for (auto [fields, note] : {std::pair<std::string, const char*>(volume + "}}", "means 50 bytes"),
                              {"    shm_size: 64", "means 64 bytes"},
                              {"    environment:\n      A: !x", "A begins with !"},
                              {"    environment:\n      A: &x\n      B: b", "A begins with &"}}) {
    EXPECT_EQ(errors_of(fields + "\n"), "");
    EXPECT_THAT(report_.notes(), Contains(HasSubstr(note)));
  }
  EXPECT_EQ(errors_of("    mem_limit: 1Gi\n    shm_size: 67108864\n    ports: ['2000-4000:80']\n"),
            "");
  EXPECT_THAT(report_.notes(), ElementsAre());
}

TEST_F(ComposeTest, NamesTheLineOfEverythingThatIsWrong) {
  translate_text(
      "services:\n  a:\n    build: .\n    imag: x\n  b:\n    image: i\n    user: node:staff\n"
      "    volumes: [\"data:/x\"]\n    depends_on: [nobody]\n    mem_limit: many\n");
  std::vector<std::string> expected{
      "compose.yaml:4: services can't have the field imag here",
      "compose.yaml:7: the node can't look up the group \"staff\" in the image; use its number",
      "compose.yaml:10: expected a size such as 512m or 2g, not \"many\"",
      "compose.yaml:8: the volume data isn't listed in `volumes`",
      "compose.yaml:9: there is no active service nobody"};
  EXPECT_EQ(errors(), expected);
}

}  // namespace
}  // namespace kubus::cli::compose
