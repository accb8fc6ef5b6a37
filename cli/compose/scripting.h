// Turns the comparison of a project with its cluster into the steps of a Release. Pure.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cli/compose/carrying.h"
#include "cli/compose/phases.h"
#include "cli/releases/script.h"

namespace kubus::cli::compose {

// What a command has read before it submits its steps.
struct Survey {
  Trials trials = {};
  std::vector<Object> pods = {};  // of the project
};

// How a write is reported.
enum class Style : uint8_t {
  kEach,        // "deployment.apps/web configured"
  kEachChange,  // the same, but not if it is unchanged
  kDifferences  // "~ deployment/web   image web:1 → web:2"
};

class Scripter {
 public:
  // All arguments must outlive it.
  Scripter(const Place& place, const Translation& translation, const Survey& survey, Style style,
           Script* script)
      : place_(place),
        translation_(translation),
        survey_(survey),
        style_(style),
        script_(*script) {}

  // The writes that change nothing that runs, and that no undo takes back.
  void add_preparations(const ReleaseSteps& steps, const Carrying& carrying);
  // Each step after the services that it depends on.
  void add_each(const ReleaseSteps& steps);
  // `guarding` has the creation of the Guard, if there is one.
  void add_transaction(const Phases& phases, const ObjectKey& guard, wire::RequestT guarding);
  void add_wait(const Workload& workload, Dependency::Condition condition);

  // Docker keeps a container whose mounted files have changed, or whose command has ended. If
  // `after` replaces the Pods of `before` for no other reason, their nodes pass their files on.
  void add_passing_of_layers(const Object& before, const Object& after);
  // Deletes an object, and waits until it is gone, and so are the Pods of a workload.
  void add_retirement(const Object& object);

 private:
  void add_dependencies(const ReleaseStep& step, const std::set<std::string>* only_of = nullptr);
  void add_before_write(const ReleaseStep& step);
  void add_after_write(const ReleaseStep& step);
  void add_start_of_containers(const ReleaseStep& step, const std::string& service, bool restarts);
  releasing::Step& add_without_undo(const ObjectKey& key, wire::RequestT request);
  void report(const ReleaseStep& step, std::string_view verdict);

  const Place& place_;
  const Translation& translation_;
  const Survey& survey_;
  Style style_;
  Script& script_;
  std::set<std::string> renewed_;  // services
  std::set<std::pair<std::string, Dependency::Condition>> awaited_;
};

}  // namespace kubus::cli::compose
