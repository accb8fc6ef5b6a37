optimize_least() # it waits for the kernel
component(pool_judge PROGRAM kubus-pool-judge DEPS kubus_sim kubus_cli)
use_tcmalloc(kubus-pool-judge)
