#include "services/common/kinds/placement/plugins/profile.h"

namespace kubus::scheduler {

// Each is defined in the file of its name.
std::unique_ptr<Plugin> node_unschedulable(), taint_toleration(), node_affinity(), node_os(),
    port_owners(), node_ports(), node_resources_fit(), node_resources_balanced(), image_locality(),
    volume_binding(), pushed_images(), guest_limits();

Profile default_profile() {
  Profile out;
  out.add(node_unschedulable());
  out.add(taint_toleration(), 3);
  out.add(node_affinity(), 2);
  out.add(node_os());
  out.add(guest_limits());
  out.add(pushed_images());
  out.add(port_owners());
  out.add(node_ports());
  out.add(node_resources_fit());
  out.add(volume_binding());
  out.add(node_resources_balanced());
  out.add(image_locality());
  return out;
}

std::vector<const PartCompiler*> Profile::part_compilers() const {
  std::vector<const PartCompiler*> out;
  for (const Entry& e : plugins) out.push_back(e.plugin.get());
  return out;
}

bool schedules(std::string_view scheduler_name) {
  return scheduler_name.empty() || scheduler_name == "default-scheduler";
}

}  // namespace kubus::scheduler
