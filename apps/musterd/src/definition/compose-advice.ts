/** What to write instead of the words of a Compose file that `muster.yaml` does not have. */

const ON_THIS_HOST = 'remove it, because the program runs on this host, and not in a container';
const FROM_THIS_HOST = 'remove it, and give the program its folders and files in command or environment';
const BY_REFERENCE = `remove it, and reach another service by a reference such as \${db.address}`;

function advise(advice: string, words: string): [string, string][] {
  return words.split(' ').map((word) => [word, advice]);
}

/** For the words beside `services`. */
export const SECTION_ADVICE: ReadonlyMap<string, string> = new Map([
  ...advise('remove it', 'version name'),
  ...advise(BY_REFERENCE, 'networks'),
  ...advise(FROM_THIS_HOST, 'volumes secrets models'),
  ...advise('copy the services into this file, or give the other file an `up` of its own', 'include'),
]);

/** For the fields of a service. */
export const FIELD_ADVICE: ReadonlyMap<string, string> = new Map([
  ...advise('`up` runs no containers, so give the command that starts the program', 'image provider'),
  ...advise('`up` builds nothing, so build the program first, and give its folder as directory', 'build'),
  ...advise('put its words at the beginning of command', 'entrypoint'),
  ...advise('did you mean directory?', 'working_dir'),
  ...advise('did you mean environment?', 'env'),
  ...advise('did you mean replicas, or update_order?', 'deploy'),
  ...advise('did you mean replicas?', 'scale'),
  ...advise('did you mean metadata?', 'labels label_file annotations'),
  ...advise(
    'did you mean port? Other services need none, because they use a reference to this one',
    'ports expose',
  ),
  ...advise(
    'it holds for the whole proxy, so put it at the top of the file, beside services',
    'allowedOrigins',
  ),
  ...advise('share fields with an anchor, as in <<: *base', 'extends'),
  ...advise('remove it, and name the services to run, as in `musterd up api web`', 'profiles'),
  ...advise('remove it, because `up` prints the output, and `musterd logs` repeats it', 'logging attach'),
  ...advise('remove it, because `musterd exec` runs a service in your terminal', 'tty stdin_open'),
  ...advise('remove it, and let the command watch its files, as `node --watch` does', 'develop'),
  ...advise('write a job, on which this service or another depends', 'post_start pre_stop'),
  ...advise('remove it, because every program runs as the user of `up`', 'user group_add'),
  ...advise(FROM_THIS_HOST, 'volumes volumes_from tmpfs secrets devices models'),
  ...advise(BY_REFERENCE, 'networks network_mode links external_links extra_hosts hostname domainname'),
  ...advise(
    ON_THIS_HOST,
    'blkio_config cap_add cap_drop cgroup cgroup_parent container_name cpu_count cpu_percent cpu_period cpu_quota ' +
      'cpu_rt_period cpu_rt_runtime cpu_shares cpus cpuset credential_spec device_cgroup_rules dns dns_opt dns_search ' +
      'gpus init ipc isolation mac_address mem_limit mem_reservation mem_swappiness memswap_limit oom_kill_disable ' +
      'oom_score_adj pid pids_limit platform privileged pull_policy read_only runtime security_opt shm_size ' +
      'storage_opt sysctls ulimits use_api_socket userns_mode uts',
  ),
]);
