// Executes the steps of the table, which README.md describes. A step that fails throws StepFailed.
#pragma once

#include <random>

#include "tests/incidents/stage.h"

namespace kubus::incidents {

struct ScriptOptions {
  uint64_t seed = 0;    // of the harmless changes; 0: there are none
  std::string without;  // a pattern of the changes that aren't harmless in this incident
  bool verbose = false;
  std::function<void(const std::string& user, wire::RequestT*)> amend = {};  // each write
};

class Script {
 public:
  // `common` has the macros and the authors. The references must outlive the script.
  Script(Stage& stage, const json::object& common, ScriptOptions options)
      : stage_(stage), common_(common), options_(std::move(options)), random_(options_.seed) {}

  // Runs a step or a list of them.
  void run(const json::value& steps);
  // "deployment/web" is in the namespace shop, "deployment/data/db" in data. "pod/web-*" is the
  // first Pod with that prefix.
  ObjectKey key_of(const std::string& name);
  // Replaces each ${FACT}.
  std::string filled(const std::string& text) const;

 private:
  using Words = std::vector<std::string>;
  struct Rule {
    Words condition;
    json::value steps;
    bool held = false;
  };

  bool run_macro(const Words& words, const json::value& body);
  bool run_direction(const Words& words, const json::value& body);
  void write(const Words& words, const json::value& body);
  void wait(int seconds);
  void wait_until(const std::function<bool()>& holds, int steady_seconds);
  bool holds(const Words& condition);
  bool is_rolled_out(const ObjectKey& workload);
  std::vector<Object> pods_on(const std::string& node);
  std::string node_with(const std::string& app, bool wanted);
  void evict();
  void issue_certificate(int seconds);
  void make_harmless_changes(int count);
  bool is_harmless(const json::value& steps) const;
  void make_harmless_change(const json::value& steps);

  Stage& stage_;
  const json::object& common_;
  ScriptOptions options_;
  std::mt19937_64 random_;
  json::array harmless_;
  std::vector<Rule> rules_;
  Variables drains_;  // who drains each node
  bool in_harmless_change_ = false;
  int writes_ = 0;
};

}  // namespace kubus::incidents
