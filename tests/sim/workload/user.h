// Users: each step of a scenario's workload runs in clients with processes of their own.
#pragma once

#include <boost/json/value.hpp>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/checkers/checkers.h"
#include "tests/sim/checkers/past.h"
#include "tests/sim/checkers/register_history.h"
#include "tests/sim/scenario/scenario.h"

namespace kubus::sim {

// The shared objects that users need.
struct Stage {
  Cluster& cluster;
  Chronicle& chronicle;
  Story& story;
  Acknowledged& acknowledged;
  RegisterHistory& history;
  Past& past;
};

// A client that acts at intervals.
class User {
 public:
  User(Stage& stage, const std::string& name, const Step& step)
      : User(stage, name, step, "cli:" + name) {}
  // `actor` is its name on the bus.
  User(Stage& stage, const std::string& name, const Step& step, const std::string& actor);
  virtual ~User() = default;
  User(const User&) = delete;

  // Starts no new actions; pending ones finish.
  virtual void stop() { timer_.reset(), stopped_ = true; }
  bool idle() const { return under_way_ == 0 && owed_ == 0; }
  // Of a setup step: workloads and faults don't begin while it returns true.
  virtual bool delays_faults() const { return false; }
  // Called when the cluster is idle.
  virtual void check_end() {}

 protected:
  virtual void act() = 0;
  void start();

  // These log the request and record acknowledged writes. `then` can be empty. `create` adds random
  // labels, annotations and optional fields.
  using Then = std::function<void(const Result<Object>&)>;
  void create(std::string_view group, std::string_view resource, const std::string& ns,
              const boost::json::value& object, Then then = {});
  void patch(const ObjectKey& key, const std::string& merge, kit::WriteOptions options = {},
             Then then = {});
  void remove(const ObjectKey& key, std::function<void(Status)> then = {});
  void get(const ObjectKey& key, Then then);
  // Sends a request. `then` gets the first error of its outcomes in place of the answer.
  void call(wire::RequestT request, kit::Client::Done<kit::Answer> then);
  // Returns an atomic request that applies objects, which are in JSON.
  static wire::RequestT apply_request(
      const std::vector<std::pair<ObjectKey, std::string>>& objects);
  static ObjectKey key(std::string_view group, std::string_view resource, const std::string& ns,
                       const std::string& name);
  // The StatefulSet or DaemonSet of that name in the namespace "default", or else the Deployment.
  ObjectKey workload(const std::string& name) const;

  Stage& stage_;
  std::string name_;
  Step step_;
  bus::Ports ports_;
  kit::Client client_;
  bool stopped_ = false;
  int under_way_ = 0;
  int owed_ = 0;  // objects that it created and has to delete

 private:
  void tick();
  Then note(const std::string& what, const ObjectKey& key, Then then);

  std::unique_ptr<bus::Timer> timer_;
};

// Returns a Deployment with the options of the step.
boost::json::value deployment(const std::string& name, const std::string& image, const Step& step);
boost::json::value stateful_set(const std::string& name, const std::string& image,
                                const Step& step);
boost::json::value daemon_set(const std::string& name, const std::string& image, const Step& step);
boost::json::value pod_template(const std::string& app, const std::string& image,
                                const std::string& cpu);

// Creates the users of a step whose options were checked.
std::vector<std::unique_ptr<User>> make_users(Stage& stage, const Step& step);
// A user that reads past states and compares them with the chronicle.
std::unique_ptr<User> make_past_reader(Stage& stage, const Step& step, int number);
// A user that saves the cluster and checks the restored copies.
std::unique_ptr<User> make_saver(Stage& stage, const Step& step);
// A user who checks how long each answer takes.
std::unique_ptr<User> make_person(Stage& stage, const Step& step, int number);
// Users that write Secrets and read their current and past values.
std::vector<std::unique_ptr<User>> make_keepers(Stage& stage, const Step& step);
// A user that checks which content of a ConfigMap and a Secret its Pods get.
std::unique_ptr<User> make_source_user(Stage& stage, const Step& step);
// A user that runs and checks the keepers of machines. The cluster must have members.
std::unique_ptr<User> make_machine_administrator(Stage& stage, const Step& step);
// A user that rotates the encryption key of Secrets.
std::unique_ptr<User> make_locksmith(Stage& stage, const Step& step);
// A user that creates Jobs, and one that adds and removes the label that DaemonSets select.
std::unique_ptr<User> make_job_user(Stage& stage, const Step& step);
std::unique_ptr<User> make_labeller(Stage& stage, const Step& step);
// A user with a CronJob, which is suspended in the end.
std::unique_ptr<User> make_cron_job_user(Stage& stage, const Step& step);
// A user that changes a webhook, a policy or a definition, and checks the writes that it applies
// to.
std::unique_ptr<User> make_rule_user(Stage& stage, const Step& step);
// A user with the Subscription of a route, who loses and regains the right to it.
std::unique_ptr<User> make_subscriber(Stage& stage, const Step& step);
// A user that undoes its commands while the same objects get other changes.
std::unique_ptr<User> make_undoer(Stage& stage, const Step& step);
// A user whose commands have a Guard, which must revert them once if that is due.
std::unique_ptr<User> make_guarded_user(Stage& stage, const Step& step);
// A user that checks the times of its objects while all clocks are right.
std::unique_ptr<User> make_time_checker(Stage& stage, const Step& step);
// A user that writes more than the store's disk can hold.
std::unique_ptr<User> make_disk_filler(Stage& stage, const Step& step);
// A user that executes a setup step: it creates a workload.
std::unique_ptr<User> make_setup(Stage& stage, const Step& step);

}  // namespace kubus::sim
