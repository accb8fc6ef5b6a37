// A user whose Pods read a ConfigMap and a Secret, which change while no Pod uses them.
#include <boost/json/serialize.hpp>

#include "tests/sim/workload/user.h"
#include "tests/sim/workload/variety.h"

namespace kubus::sim {
namespace {

namespace json = boost::json;

constexpr const char* kSourceName = "source";
constexpr const char* kReaderContainer = "reader";

// In turn: writes a new version into both sources, creates a Pod, checks which version its
// container got, and deletes the Pod.
class SourceUser : public User {
 public:
  SourceUser(Stage& stage, const Step& step) : User(stage, "user-sources", step) { start(); }

  void check_end() override {
    if (checked_ < 2) stage_.story.wrong("sources", "fewer than two Pods started");
  }

 private:
  enum class Next { kWrite, kCreatePod, kCheck, kDeletePod };

  void act() override {
    if (under_way_ > 0) return;
    auto pod = stage_.chronicle.state().find(pod_);
    bool exists = pod != stage_.chronicle.state().end();
    switch (next_) {
      case Next::kWrite:
        return write_sources();
      case Next::kCreatePod:
        return create_pod();
      case Next::kCheck:
        if (exists && pod->second.field("status.phase") == "Running") check(pod->second);
        return;
      case Next::kDeletePod:
        if (exists) return remove(pod_);
        next_ = Next::kWrite;
    }
  }

  void write_sources() {
    ++version_;
    pod_ = key("", "pods", "default", "reader-" + varied_name(version_, ports_.random));
    write("configmaps", "data", [this](const Result<Object>& map) {
      if (!map) return;
      write("secrets", "stringData", [this](const Result<Object>& secret) {
        if (secret) next_ = Next::kCreatePod;
      });
    });
  }

  // Patches the source, or deletes it and creates another with its name.
  void write(const char* resource, const char* field, const Then& then) {
    ObjectKey source = key("", resource, "default", kSourceName);
    json::object content;
    content["metadata"].emplace_object()["name"] = kSourceName;
    content[field].emplace_object()[resource] = std::to_string(version_);
    if (version_ > 1 && ports_.random.below(2) == 0)
      return patch(source, json::serialize(content), {}, then);
    remove(source, [this, resource, content, then](const Status&) {
      create("", resource, "default", content, then);
    });
  }

  void create_pod() {
    json::value pod = pod_template("reader", "web:1", "100m");
    pod.at("metadata").as_object()["name"] = pod_.name;
    json::object& container = pod.at("spec").at("containers").at(0).as_object();
    container["name"] = kReaderContainer;
    json::array& sources = container["envFrom"].emplace_array();
    for (const char* kind : {"configMapRef", "secretRef"})
      sources.emplace_back(json::object()).as_object()[kind].emplace_object()["name"] = kSourceName;
    create("", "pods", "default", pod, [this](const Result<Object>& created) {
      if (created || created.error().code == Code::kAlreadyExists) next_ = Next::kCheck;
    });
  }

  void check(const Object& pod) {
    next_ = Next::kDeletePod;
    for (const auto& machine : stage_.cluster.machines()) {
      auto config = machine->runtime->configs().find(kReaderContainer);
      if (pod.field("spec.nodeName") != machine->name ||
          config == machine->runtime->configs().end())
        continue;
      const auto& variables = config->second.environment;
      std::map<std::string, std::string> got(variables.begin(), variables.end());
      for (const char* resource : {"configmaps", "secrets"}) {
        if (got[resource] == std::to_string(version_)) continue;
        stage_.story.wrong("sources", pod_.str() + " got version " + got[resource] + " of " +
                                          resource + "/" + kSourceName + ", not " +
                                          std::to_string(version_));
      }
      ++checked_;
      stage_.story.count("sources of a Pod");
    }
  }

  Next next_ = Next::kWrite;
  ObjectKey pod_ = key("", "pods", "default", "reader");
  int version_ = 0, checked_ = 0;
};

}  // namespace

std::unique_ptr<User> make_source_user(Stage& stage, const Step& step) {
  return std::make_unique<SourceUser>(stage, step);
}

}  // namespace kubus::sim
