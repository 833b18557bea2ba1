package regions

import "strings"

// DiskOf returns the kind of disk that a StorageClass makes, as its cloud calls it, such as gp3 or pd-ssd. Decisive are the provisioner and
// its parameters, since names such as standard mean something else in each cluster. It is empty for provisioners that are not known.
func DiskOf(provisioner string, parameters map[string]string) string {
	parameter := func(names ...string) string {
		for key, value := range parameters {
			for _, name := range names {
				if strings.EqualFold(key, name) && value != "" {
					return value
				}
			}
		}
		return ""
	}
	// What stands for no parameter is from the drivers' own pages: aws-ebs-csi-driver, docs/parameters.md; azuredisk-csi-driver,
	// docs/driver-parameters.md; gcp-compute-persistent-disk-csi-driver, README.md.
	otherwise := func(value, usual string) string {
		if value == "" {
			return usual
		}
		return value
	}
	switch provisioner {
	case "kubernetes.io/gce-pd", "pd.csi.storage.gke.io":
		return otherwise(parameter("type"), "pd-standard")
	case "kubernetes.io/aws-ebs":
		return magnetic(otherwise(parameter("type"), "gp2"))
	case "ebs.csi.aws.com", "ebs.csi.eks.amazonaws.com":
		return magnetic(otherwise(parameter("type"), "gp3"))
	case "kubernetes.io/azure-disk", "disk.csi.azure.com":
		return otherwise(parameter("skuName", "storageAccountType"), "StandardSSD_LRS")
	case "kubernetes.io/azure-file", "file.csi.azure.com", "efs.csi.aws.com", "filestore.csi.storage.gke.io":
		return fileShare
	}
	return ""
}

const fileShare, awsMagnetic = "file share", "standard (EBS)"

// magnetic renames the oldest disks of AWS, which have the name of everything that is usual elsewhere.
func magnetic(disk string) string {
	if disk == "standard" {
		return awsMagnetic
	}
	return disk
}

// SlowDisk says in a few words why a volume of this size (bytes; 0: not known) on such a disk is too slow for a database, and what a
// faster class of the same cloud has. Both are empty if nothing is known against it.
func SlowDisk(disk string, size int64) (why, faster string) {
	const (
		google = "provisioner pd.csi.storage.gke.io and type pd-ssd"
		amazon = "provisioner ebs.csi.aws.com and type gp3"
		azure  = "provisioner disk.csi.azure.com and skuName Premium_LRS"
	)
	switch kind, _, _ := strings.Cut(strings.ToLower(disk), "_"); {
	case kind == "pd-standard":
		return "pd-standard volumes are hard disks (HDD)", google
	case kind == "gp2" && size < 1<<40:
		// Its 3 operations a second for each GiB reach the 3,000 of a burst at 1 TiB (AWS, "Amazon EBS volume types").
		return "gp2 volumes under 1 TiB are only fast until their burst credits run out", amazon
	case kind == "st1", kind == "sc1", disk == awsMagnetic:
		return disk + " volumes are hard disks (HDD)", amazon
	case kind == "standard":
		return disk + " volumes are hard disks (HDD)", azure
	case kind == "standardssd":
		return disk + " disks are designed for light workloads", azure
	case disk == fileShare:
		return "it provisions file shares, not block storage", "block storage instead of file shares"
	}
	return "", ""
}
