export const HELP = `Muster, a service registry for the project in this folder.

  musterd                            Serve one member with its console and a proxy, until Ctrl-C. Data in .muster/.
    --ephemeral                      Keep no data.
    --port 2400                      Use this port instead of 2379, and the next one for peers.
    --local-proxy 7900               Serve http://NAME.localhost:7900/ instead of port 7878. 0 turns the proxy off.
    --members 3                      A cluster whose members you can kill.
    --FLAG ...                       Any flag of a member: musterd server --help

  musterd run NAME -- COMMAND ...    Run a program as an instance of service NAME: it gets a PORT, is registered when
                                     the port answers, and drained and deregistered when it is told to end.
                                     Flags describe it: --version, --zone, --address, --meta and more.
    --upstream orders                Let it call the service orders at $ORDERS_URL, balanced and retried.
    --proxy                          Let it call any service at http://NAME.muster/, by the proxy variables.
  musterd proxy                      Run that proxy alone, at 127.0.0.1:7878, also for http://NAME.localhost:7878/.
  musterd url NAME                   Print the URL of a healthy instance. Filters narrow the choice: --zone, --version.
  musterd ctl VERB ...               etcdctl's verbs and more: get, put, watch, service list. musterd ctl --help
  musterd sync kubernetes|cluster    Import the pods of Kubernetes, or another cluster's instances as a fallback.
  musterd sync status|remove         Print the state of each import, or remove its instances.
  musterd doctor                     Check a cluster from here, and print a remedy for each finding.
  musterd login, musterd logout      Sign in with your browser, where the registry has single sign-on.
  musterd server [FLAGS]             Run a single member, for production.
  musterd gateway [FLAGS]            Serve the registry in front of any etcd v3 cluster.
  musterd init cluster --hosts A,B,C Write what installs a secured cluster on these hosts.
  musterd cert issue|renew           Issue the certificate of a service or a person, or renew certificates.
  musterd cluster replace|add|restore
                                     Replace or add a member of that cluster, or restore it from a backup.
  musterd init compose|systemd|kubernetes|helm|alerts
                                     Write the files that production needs.
  musterd init xds [URL]             Write the bootstrap file with which gRPC clients dial xds:///orders.
  musterd init envoy [URL]           Write the bootstrap file with which Envoy serves http://orders.muster/.
  musterd help COMMAND               Explain one of these.

Commands use the registry in MUSTER_ENDPOINTS, or else this project's, or else http://127.0.0.1:2379. To log in,
set MUSTER_USER and MUSTER_PASSWORD (or MUSTER_PASSWORD_FILE), or MUSTER_TOKEN (or MUSTER_TOKEN_FILE). For TLS, set
MUSTER_CACERT, MUSTER_CERT and MUSTER_KEY. Programs started by \`musterd run\` inherit all of these.
`;
